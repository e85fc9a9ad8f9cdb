/** What a BGPPeer means for its session, which peers share one, and which edits keep it. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { routeTo } from "../../../test/support/bgp-session.ts";
import { ip } from "../../../test/support/bgp-talk.ts";
import { linkWith, torPeer, unnumberedPeer } from "../../../test/support/played-routers.ts";
import type { Peer } from "../../model/config/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import type { SessionStatus } from "../../protocols/bgp/index.ts";
import { bgpMetrics } from "../bgp/metrics.ts";
import { isSameSession, predecessors } from "../bgp/native/peer-edits.ts";
import { keepsSocket, settingsOf } from "./peer-settings.ts";
import { showSessions } from "../bgp/native/session-metrics.ts";
import { SharedSessions } from "../bgp/native/shared-sessions.ts";

const subnet = (text: string) => ({ subnet: routeTo(text).prefix });

describe("the settings of a session", () => {
  const plain = {
    peer: "192.0.2.1:179",
    localAsn: 64512,
    peerAsn: 64513,
    holdSeconds: 90,
    nodeName: "n1",
    families: [4],
    hasPassword: false,
    isPasswordPadded: false,
  };

  it("have nothing optional for a plain peer", () => {
    assert.deepEqual(settingsOf(torPeer(), "n1"), plain);
  });

  it("BGP-80: have each field of the peer", () => {
    const same = { routerId: ip("10.0.0.9"), role: "customer" } as const;
    const times = { holdTimeSeconds: 9.9, keepaliveTimeSeconds: 2, connectTimeSeconds: 7 };
    const more = {
      shownAsn: 65_000,
      dynamicAsn: "external",
      gracefulRestart: true,
      password: "x",
    } as const;
    assert.deepEqual(settingsOf(unnumberedPeer("eth1", { ...same, ...times, ...more }), "n1"), {
      ...plain,
      ...same,
      peer: "eth1:179",
      localAsn: 65_000,
      peerAsn: "external",
      holdSeconds: 9,
      keepaliveSeconds: 2,
      connectSeconds: 7,
      restartSeconds: 120,
      families: [4, 6],
      hasPassword: true,
    });
  });
});

describe("an edit of a peer", () => {
  const used = { source: ip("192.0.2.10"), interfaces: [linkWith("eth0", ["192.0.2.10"])] };

  it("BGP-20: needs another socket for each field that the kernel is told", () => {
    const edits = [
      { address: ip("192.0.2.2") },
      { interface: "eth1" },
      { port: 1179 },
      { vrf: "red" },
      { password: "x" },
      { tcpAo: { keyId: 1 } },
      { ttlSecurityHops: 1 },
    ] as Partial<Peer>[];
    for (const edit of edits)
      assert.equal(keepsSocket(torPeer(), torPeer(edit), used), false, Object.keys(edit).join());
    assert.equal(isSameSession(torPeer(), torPeer({ vrf: "red" })), false);
  });

  it("BGP-20: keeps the socket if the new source is the one in use", () => {
    const isKept = (edit: Partial<Peer>) => keepsSocket(torPeer(), torPeer(edit), used);
    const sources = [
      { interface: "eth0" },
      { interface: "eth1" },
      subnet("192.0.2.0/24"),
      subnet("10.0.0.0/8"),
    ];
    assert.deepEqual(
      sources.map((source) => isKept({ source })),
      [true, false, true, false],
    );
    const named = torPeer({ source: { interface: "eth0" } });
    assert.equal(keepsSocket(torPeer(), named, { ...used, interfaces: [] }), false);
    assert.equal(keepsSocket(torPeer(), named, undefined), false);
    assert.equal(keepsSocket(named, torPeer(), used), false);
  });

  it("BGP-20: continues the session with the same router and source, else name, else router", () => {
    const running = [1, 2, 3].map((port) => torPeer({ name: `p${port}`, port }));
    const sourceAddress = ip("192.0.2.10");
    const wanted = [
      torPeer({ name: "moved", port: 3, sourceAddress }),
      torPeer({ name: "too-late", port: 3, vrf: "red" }),
      torPeer({ name: "p2", port: 9 }),
      torPeer({ name: "p3", port: 1 }),
    ];
    assert.deepEqual(Object.fromEntries(predecessors(running, wanted)), {
      p3: "p1",
      p2: "p2",
      moved: "p3",
    });
  });
});

describe("shared sessions", () => {
  it("BGP-10: peers with another port, source, VRF or interface have their own", () => {
    const edits: Partial<Peer>[] = [
      {},
      { port: 1179 },
      { vrf: "red" },
      { sourceAddress: ip("192.0.2.10") },
      { source: { interface: "red" } },
      { source: { interface: "eth1" } },
      { source: subnet("192.0.2.0/24") },
      { source: subnet("10.0.0.0/8") },
    ];
    const unnumbered = [
      unnumberedPeer("eth1"),
      unnumberedPeer("eth11", { port: 79 }),
      unnumberedPeer("eth2"),
    ];
    const peers = [...edits.map((edit) => torPeer(edit)), ...unnumbered];
    assert.deepEqual(new SharedSessions().setPeers(peers), peers);
  });

  it("BGP-10: the first peer owns it", () => {
    const sessions = new SharedSessions();
    sessions.setPeers([torPeer(), torPeer({ name: "again" }), torPeer({ name: "alone", port: 1 })]);
    assert.deepEqual(
      ["tor", "alone", "unknown"].map((name) => sessions.usersOf(name)),
      [["tor", "again"], ["alone"], ["unknown"]],
    );
  });
});

describe("the totals of messages", () => {
  it("BGP-106: count every kind", () => {
    const metrics = new Metrics();
    const sent = { opensSent: 1, updatesSent: 10, keepalivesSent: 100, notificationsSent: 1000 };
    const received = { opensReceived: 2, updatesReceived: 20, keepalivesReceived: 200 };
    const counts = { ...sent, ...received, notificationsReceived: 2000, refreshesReceived: 20_000 };
    const status = { prefixesSent: 0, prefixesWanted: 0 } as SessionStatus;
    showSessions(metrics.add(bgpMetrics), [{ peer: torPeer({ vrf: "red" }), status, counts }]);
    assert.deepEqual(metrics.expose().text.match(/^metallb_bgp_total.*/gm), [
      'metallb_bgp_total_sent{peer="192.0.2.1:179",vrf="red"} 1111',
      'metallb_bgp_total_received{peer="192.0.2.1:179",vrf="red"} 22222',
    ]);
  });
});

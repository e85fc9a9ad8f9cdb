/** What the rules do to packets. test/forwarding has a real kernel. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type TestPacket } from "../../../test/support/running-table.ts";
import {
  addressElement,
  askChain,
  type ForwardingSetup,
  forwardingTable,
  handChain,
  neighborRules,
  timedKeys,
} from "./forwarding-rules.ts";
import { nodeNumber } from "./rendezvous-rules.ts";
import { WantedTable } from "./wanted-table.ts";
import {
  accepted,
  dropped,
  families,
  ip,
  tableRig,
} from "../../../test/support/forwarding-table.ts";

for (const setting of families) {
  const { family, net, prober, flipped } = setting;
  const { service, other, client, nodes, sentTo, keyOf, path, segment, datagram, open } =
    tableRig(setting);

  describe(`the table of forwarding, IPv${family}`, () => {
    it("has its chains behind connection tracking and before kube-proxy", () => {
      const { kernel } = open();
      assert.equal(kernel.isOwned, true);
      assert.deepEqual(Object.fromEntries(kernel.hooks), {
        prerouting: { type: "filter", hook: "prerouting", priority: -150 },
        count: { type: "filter", hook: "prerouting", priority: -149 },
        forward: { type: "filter", hook: "forward", priority: -150 },
        refusals: { type: "filter", hook: "postrouting", priority: 110 },
      });
    });

    it("FWD-14: drops the refusals of a pod that is being replaced, and no other reset", () => {
      const { wanted, kernel } = open({ isLasting: true });
      const verdictOf = (changes: Partial<TestPacket> = {}) => {
        const ends = { source: service, sourcePort: 80, destination: client };
        kernel.write(wanted);
        return kernel.run("postrouting", { ...ends, flags: ["RST", "ACK"], seq: 0, ...changes })
          .verdict;
      };
      wanted.setTimed("lease", timedKeys("lease", family), 1000);
      assert.equal(verdictOf(), "accept");
      wanted.setElement("replaced", { key: keyOf("TCP") });
      assert.equal(verdictOf(), "drop");
      const others = [
        { seq: 1 },
        { flags: ["SYN", "ACK"] },
        { sourcePort: 81 },
        { source: other },
      ] as const;
      assert.deepEqual(others.map(verdictOf), ["accept", "accept", "accept", "accept"]);
      kernel.advance(1000);
      assert.equal(verdictOf(), "accept", "the lease has ended");
    });

    it("FWD-7: replaces the table of an earlier speaker, and outlives this one", () => {
      const { kernel } = open();
      const setup = { isLasting: true, hasIpvs: false };
      kernel.write(new WantedTable(forwardingTable({ family, name: "forwarding" }, setup)));
      assert.deepEqual([kernel.created, kernel.isOwned], [2, false]);
    });

    it("FWD-7: lasting rules count only until their lease ends", () => {
      const { wanted, kernel, arrive, route } = open({ isLasting: true });
      const protocols = ["TCP", "UDP", "SCTP", "ICMP", "GRE"] as const;
      const verdicts = () => protocols.map((protocol) => route({ protocol, ttl: 150 }).verdict);
      wanted.setTimed("lease", timedKeys("lease", family), 1000);
      assert.deepEqual(verdicts(), ["drop", "drop", "drop", "drop", "accept"]);
      kernel.advance(999);
      assert.deepEqual(arrive(segment), sentTo("first", 143));
      kernel.advance(1);
      assert.deepEqual(arrive(segment), accepted);
      assert.deepEqual(new Set(verdicts()), new Set(["accept"]));
    });

    it("FWD-9: hides the destination of a copy from IPVS, and restores it behind", () => {
      const { kernel, run } = open({ hasIpvs: true });
      const [before, after] = [run("output", "before-ipvs"), run("output", "after-ipvs")];
      const copy = { state: "untracked", ttl: 209 } as const;
      assert.deepEqual(
        [kernel.hooks.get("before-ipvs"), kernel.hooks.get("after-ipvs")],
        [-101, -97].map((priority) => ({ type: "filter", hook: "output", priority })),
      );
      assert.deepEqual(before(copy), { ...accepted, destination: flipped });
      const hidden = { ...copy, destination: flipped };
      assert.deepEqual(after(hidden), { ...accepted, destination: service });
      for (const change of [{ state: "new" }, { ttl: 128 }, { destination: other }] as const) {
        assert.deepEqual(before({ ...copy, ...change }), accepted);
        assert.deepEqual(after({ ...hidden, ...change }), accepted);
      }
    });

    it("FWD-6: passes a probe on to its neighbour and back to its sender, and drops any other", () => {
      const { arrive } = open();
      const probe = (more: Partial<TestPacket>) => arrive({ source: prober, ...more });
      assert.deepEqual(probe({ ttl: 3, seq: 0x0102_0304 }), sentTo("next", 2));
      assert.deepEqual(probe({ ttl: 2, ack: 0x0102_0304 }), sentTo("next", 1));
      assert.deepEqual(probe({ ttl: 3, ack: 0x0102_0304 }), dropped);
      assert.deepEqual(probe({ ttl: 2, seq: 0x0102_0304 }), dropped);
      assert.deepEqual(probe({ ttl: 3, seq: 0x0102_0304, ...datagram }), dropped);
    });
  });

  describe(`the search for a connection's node, IPv${family}`, () => {
    it("FWD-2: keeps new and tracked connections, and packets for other addresses", () => {
      const { arrive } = open();
      const kept: Partial<TestPacket>[] = [
        {},
        { ...datagram, flags: [] },
        { ...segment, state: "established" },
        { ...segment, isConfirmed: true },
        { ...segment, state: "related" },
        { ...segment, state: "untracked" },
        { ...segment, destination: other },
      ];
      for (const packet of kept) assert.deepEqual(arrive(packet), accepted, JSON.stringify(packet));
    });

    it("FWD-2: sends an unknown segment to the former owner, or else to the first node", () => {
      const { wanted, arrive } = open();
      assert.deepEqual(arrive(segment), sentTo("first", 143));
      wanted.setElement("former-owners", addressElement(ip(service), "second"));
      assert.deepEqual(arrive(segment), sentTo("second", 143));
    });

    it("FWD-2: skips a node without a path, and the node that sent the segment", () => {
      const { wanted, arrive } = open();
      wanted.setElement("former-owners", addressElement(ip(service), "second"));
      assert.deepEqual(arrive({ ...segment, source: nodes.second }), sentTo("first", 143));
      wanted.setRules(
        neighborRules("second", undefined, { family, isProved: true, isAbsent: false }),
      );
      assert.deepEqual(arrive(segment), sentTo("first", 143));
      assert.deepEqual(arrive({ ...segment, source: nodes.first }), accepted);
      assert.deepEqual(open({ path: undefined }).arrive(segment), accepted);
    });

    it("FWD-5: passes a segment round until its TTL is 140, to 65 nodes at most", () => {
      const { lead, arrive } = open();
      lead("first", { following: 100 });
      assert.deepEqual(
        [128, 129, 140, 141, 204, 207].map((ttl) => arrive({ ...segment, ttl, sourcePort: ttl })),
        [
          sentTo("first", 204),
          accepted,
          accepted,
          sentTo("next", 140),
          sentTo("next", 203),
          sentTo("first", 204),
        ],
      );
    });

    it("FWD-2: forwards an invalid packet only if it is a FIN, an RST or ICMP, unless tracking is strict", () => {
      const packets: Partial<TestPacket>[] = [
        { flags: ["FIN", "ACK"] },
        { flags: ["RST"] },
        { protocol: "ICMP", flags: [] },
        segment,
        { ...datagram, flags: ["FIN"] },
      ];
      const outcomes = (isLoose: boolean) =>
        packets.map((packet) => open({ isLoose }).arrive({ ...packet, state: "invalid" }));
      const sent = sentTo("first", 143);
      assert.deepEqual(outcomes(true), [sent, sent, sent, accepted, accepted]);
      assert.deepEqual(outcomes(false), [sent, sent, sent, sent, sent]);
    });

    it("FWD-2: drops an invalid packet that no node knows, unless tracking is strict", () => {
      const reset = { state: "invalid", flags: ["RST"], ttl: 140 } as const;
      assert.deepEqual(open().arrive(reset), dropped);
      assert.deepEqual(open({ isLoose: false }).arrive(reset), accepted);
      assert.deepEqual(open({ path: undefined }).arrive({ ...reset, ttl: 60 }), accepted);
    });

    it("FWD-4: drops a segment that no node knows while the hold lasts", () => {
      for (const change of [{}, { path: undefined }]) {
        const { wanted, kernel, arrive } = open({ isLoose: false, ...change });
        wanted.setTimed("hold", timedKeys("hold", family), 8000);
        assert.deepEqual(arrive({ ...segment, ttl: 140 }), dropped);
        assert.deepEqual(arrive({ protocol: "ICMP", state: "invalid", ttl: 140 }), accepted);
        assert.deepEqual(arrive({ ttl: 140 }), accepted);
        kernel.advance(8000);
        assert.deepEqual(arrive({ ...segment, ttl: 140 }), accepted);
      }
    });

    it("FWD-5: never routes a forwarded packet on without NAT", () => {
      const { route } = open();
      assert.deepEqual(
        [127, 128, 208, 209].map((ttl) => route({ ttl })),
        [accepted, dropped, dropped, accepted],
      );
      assert.deepEqual(route({ ttl: 150, destination: other }), accepted);
    });
  });

  describe(`a connection for which kube-proxy has no pod, IPv${family}`, () => {
    function openLocal(changes: Partial<ForwardingSetup> = {}) {
      const { wanted, route } = open(changes);
      for (const key of [keyOf("TCP"), keyOf("UDP")]) wanted.setElement("local", { key });
      return route;
    }

    it("FWD-12: visits each other node once", () => {
      const route = openLocal();
      assert.deepEqual(
        [127, 128, 139, 140, 203, 204].map((ttl) => route({ ttl })),
        [
          sentTo("next", 144),
          dropped,
          dropped,
          sentTo("next", 140),
          sentTo("next", 203),
          sentTo("next", 144),
        ],
      );
      assert.deepEqual(route({ ...datagram, flags: [], from: "eth1" }), sentTo("next", 144));
      assert.deepEqual(openLocal({ path: { ...path, others: 65 } })(), sentTo("next", 204));
    });

    it("FWD-12: stays unless it is new, external and for a served port", () => {
      const route = openLocal();
      const kept: Partial<TestPacket>[] = [
        segment,
        { state: "established" },
        { from: "cni0" },
        { to: "cni0" },
        { destinationPort: 81 },
        { protocol: "SCTP" },
      ];
      for (const packet of kept) assert.deepEqual(route(packet), accepted, JSON.stringify(packet));
      assert.deepEqual(openLocal({ path: undefined })(), accepted);
    });

    it("FWD-12: knows the first 60 interfaces, as a rule has room for no more", () => {
      const route = openLocal({ interfaces: Array.from({ length: 70 }, (_, at) => `eth${at}`) });
      assert.deepEqual(route({ from: "eth59", to: "eth59" }), sentTo("next", 144));
      assert.deepEqual([route({ from: "eth60" }), route({ to: "eth60" })], [accepted, accepted]);
    });
  });

  describe(`balancing, IPv${family}`, () => {
    it("BAL-2: hands a client's packet to the picked node, and leaves those of pods", () => {
      const { choose, arrive } = open({ isBalancing: true });
      choose("first", { picked: 1 });
      assert.deepEqual([arrive(), arrive(segment)], [sentTo("picked", 209), sentTo("picked", 209)]);
      assert.deepEqual(arrive({ from: "cni0" }), accepted);
      assert.deepEqual(arrive({ destinationPort: 81 }), accepted);
      assert.deepEqual(arrive({ source: nodes.picked }), accepted);
    });

    it("FWD-5: does not pick again for a forwarded packet, and leaves the mark as it was", () => {
      const { choose, arrive } = open({ isBalancing: true });
      choose("first", { picked: 1 });
      for (const ttl of [129, 206, 207, 209]) assert.deepEqual(arrive({ ttl }), accepted);
      for (const ttl of [128, 210]) assert.deepEqual(arrive({ ttl }), sentTo("picked", 209));
      choose("first", { self: 1 });
      assert.deepEqual(arrive({ mark: 0x1234 }), accepted);
    });

    it("FWD-6: hands nothing over on a path that is not proved, or without balancing", () => {
      const { wanted, lead, choose, arrive } = open({ isBalancing: true });
      choose("first", { picked: 1 });
      lead("picked", { isProved: false });
      assert.deepEqual(arrive(), accepted);
      wanted.setRules(
        neighborRules("picked", undefined, { family, isProved: true, isAbsent: false }),
      );
      assert.deepEqual(arrive(), accepted);
      const off = open();
      for (const use of ["first", "second"] as const) off.choose(use, { picked: 1 });
      assert.deepEqual([off.arrive(), off.arrive(segment)], [accepted, sentTo("first", 143)]);
    });

    it("FWD-7: passes a new connection on once if this node has no pod, unless it was told", () => {
      const { choose, arrive } = open({ isBalancing: true });
      choose("instead", { picked: 1 });
      assert.deepEqual(arrive({ ttl: 209 }), sentTo("picked", 140));
      assert.deepEqual([arrive({ ttl: 208 }), arrive()], [accepted, accepted]);
      assert.deepEqual(arrive({ ttl: 209, state: "related" }), accepted);
    });

    it("FWD-7: tells a node without a speaker, but for datagrams only if it alone serves the port", () => {
      const { wanted, lead, choose, arrive } = open({ isBalancing: true });
      for (const use of ["first", "instead"] as const) choose(use, { picked: 1 });
      lead("picked", { isAbsent: true });
      assert.deepEqual(arrive(), sentTo("picked", 208));
      assert.deepEqual(arrive({ ttl: 209 }), sentTo("picked", 140));
      assert.deepEqual(arrive(datagram), sentTo("picked", 209));
      wanted.setElement("sole", { key: keyOf("UDP") });
      assert.deepEqual(arrive(datagram), sentTo("picked", 208));
    });

    it("FWD-2: asks the second choice first about an unknown segment", () => {
      const { choose, arrive } = open({ isBalancing: true });
      choose("second", { second: 1 });
      assert.deepEqual(arrive({ ...segment, ttl: 209 }), sentTo("second", 143));
    });

    it("FWD-3: sends an unknown datagram to the second choice, which sends it back", () => {
      const { choose, arrive } = open({ isBalancing: true });
      choose("second-datagrams", { second: 1 });
      for (const ttl of [60, 209])
        assert.deepEqual(arrive({ ...datagram, ttl }), sentTo("second", 206));
      const kept = [{ ttl: 129 }, { ttl: 208 }, { from: "cni0" }, { state: "related" }] as const;
      for (const change of kept) assert.deepEqual(arrive({ ...datagram, ...change }), accepted);
      assert.deepEqual(arrive(), accepted);
      choose("first", { picked: 1 });
      assert.deepEqual(arrive({ ...datagram, ttl: 206 }), sentTo("picked", 140));
      for (const ttl of [205, 207]) assert.deepEqual(arrive({ ...datagram, ttl }), accepted);
    });

    it("FWD-3: a flow that this node has served for a silent node goes back to that node", () => {
      const { wanted, lead, choose, arrive } = open({ isBalancing: true, isLasting: true });
      const tracked = { ...datagram, state: "established" } as const;
      wanted.setTimed("lease", timedKeys("lease", family), 1000);
      choose("first", { picked: 1 });
      wanted.setRules(
        neighborRules("picked", undefined, { family, isProved: true, isAbsent: false }),
      );
      assert.deepEqual([arrive(datagram), arrive(tracked)], [accepted, accepted]);
      lead("picked");
      assert.deepEqual(arrive(tracked), sentTo("picked", 209));
      for (const change of [{ sourcePort: 1 }, { ttl: 206 }, { protocol: "TCP" }] as const)
        assert.deepEqual(arrive({ ...tracked, ...change }), accepted);
    });

    it("BAL-2: hashes address and port, and with affinity only the address", () => {
      const { choose, arrive } = open({ isBalancing: true });
      const nodesOf = (flow: (index: number) => Partial<TestPacket>) =>
        Array.from({ length: 60 }, (_, index) => arrive(flow(index + 10)).copy?.to);
      choose("first", { picked: 3, self: 1 });
      const handed = nodesOf((sourcePort) => ({ sourcePort })).filter(Boolean).length;
      assert.ok(handed > 36 && handed < 54, `${handed} of 60`);
      choose("first", { picked: 1, self: 1 }, { hasAffinity: true });
      assert.equal(new Set(nodesOf((sourcePort) => ({ sourcePort }))).size, 1);
      assert.equal(new Set(nodesOf((host) => ({ source: `${net}${host}` }))).size, 2);
    });

    it("BAL-6: counts the packets that this node serves, while it balances", () => {
      const outcomes = [true, false].map((isBalancing) => {
        const { wanted, arrive } = open({ isBalancing });
        wanted.setElement("served", { key: keyOf("TCP") });
        return [arrive({ state: "established" }), arrive(datagram)];
      });
      assert.deepEqual(outcomes.flat(), [
        { ...accepted, counted: ["served"] },
        accepted,
        accepted,
        accepted,
      ]);
    });
  });
}

describe("the names of a node in the rules", () => {
  it("fit the 255 bytes of a chain's name", () => {
    const node = "n".repeat(253);
    assert.deepEqual([handChain(node).length, askChain(node).length], [253, 254]);
  });

  it("have a number that all speakers agree on: the start of its SHA-256, as a multiple of 4", () => {
    assert.equal(nodeNumber("abc"), 0xba78_16bc);
  });
});

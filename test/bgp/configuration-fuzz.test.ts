/** Histories of configurations with extreme and wrong values, from the compiler to the bytes that a router gets. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { MessageReader, Session, type SessionCommand } from "../../src/protocols/bgp/index.ts";
import { encodeBgpMessage } from "../../src/protocols/bgp/message.ts";
import { decodeOpen, encodeOpen, isNotice } from "../../src/protocols/bgp/open-message.ts";
import type { Config, Peer, ResourceSet } from "../../src/model/config/index.ts";
import { bgpPaths, lastResort } from "../../src/announce/routes/index.ts";
import { ip } from "../support/bgp-talk.ts";
import { FedSource } from "../support/fed-source.ts";
import { bfd, bgp, community, l2, peer, pool } from "../support/resources.ts";

const runs = {
  seed: Number(process.env["FUZZ_SEED"] ?? 1),
  numRuns: Number(process.env["FUZZ_CONFIGS"] ?? 150),
};

const many = (count: number, start: string): string[] =>
  Array.from({ length: count }, (_, at) => `${start}:${at}`);

/** Objects with some of these fields, each with one of its values. */
function objects<T>(
  make: (name: string, spec: never) => T,
  fields: Record<string, unknown[]>,
): fc.Arbitrary<T[]> {
  const entries = Object.entries(fields).flatMap(([key, values]) =>
    values.map((value) => [key, value] as const),
  );
  const specs = fc.array(fc.array(fc.constantFrom(...entries), { maxLength: 3 }), { maxLength: 3 });
  return specs.map((all) =>
    all.map((spec, at) => make(`o${at}`, Object.fromEntries(spec) as never)),
  );
}

const nodeSelectors = [[{}], [{}, {}], [{ matchExpressions: [{ key: "a", operator: "Near" }] }], 7];
const durations = ["0s", "1ns", "-5s", "3s", "65535s", "65536s", "2000000h", "x"];
const asns = [0, 1, 23_456, 64_600, 2 ** 32 - 1, 2 ** 32];

const resources: fc.Arbitrary<Partial<ResourceSet>> = fc.record({
  pools: fc.constant([pool("lan", { addresses: ["198.18.0.0/16", "2001:db8:1::/64"] })]),
  peers: objects(peer, {
    myASN: asns,
    peerASN: asns,
    localASN: asns,
    peerAddress: ["2001:db8::1", "192.0.2.2", "", "x"],
    routerID: ["0.0.0.0", "2001:db8::1", "255.255.255.255"],
    holdTime: durations,
    keepaliveTime: durations,
    connectTime: durations,
    bfdProfile: ["o0", "o1"],
    enableGracefulRestart: [true],
    passwordSecret: [{ name: "none" }],
    nodeSelectors,
  }),
  bgpAdvertisements: objects(bgp, {
    communities: [
      many(993, "1"),
      many(1013, "1"),
      many(600, "2"),
      many(331, "large:1:1"),
      ["a"],
      ["65535:65281", "b"],
      [1],
    ],
    aggregationLength: [-1, 0, 16, 33],
    aggregationLengthV6: [-1, 64, 129],
    localPref: [1, 2 ** 32 - 1, 2 ** 32],
    peers: [["o0"], ["o0", "o0"]],
    nodeSelectors,
  }),
  l2Advertisements: objects(l2, { interfaces: [["eth0"], 1], nodeSelectors }),
  bfdProfiles: objects(bfd, { echoMode: [true], detectMultiplier: [1, 255] }),
  communities: objects((name, spec) => community(name, spec), {
    a: ["1:1", "x"],
    b: ["large:1:2:3", ""],
  }),
});

/** What a session does up to its first routes, with a router that needs the longest attributes. */
function commandsOf(peer: Peer, config: Config): SessionCommand[] {
  const session = new Session({
    peer: peer.name,
    nodeName: "n1",
    localAsn: peer.shownAsn ?? peer.localAsn,
    peerAsn: 64_999,
    holdSeconds: Math.floor(peer.holdTimeSeconds ?? 90),
    families: [4, 6],
    hasPassword: false,
    role: "provider",
    random: () => 0.5,
    ...(peer.keepaliveTimeSeconds !== undefined && { keepaliveSeconds: peer.keepaliveTimeSeconds }),
    ...(peer.connectTimeSeconds !== undefined && { connectSeconds: peer.connectTimeSeconds }),
    ...(peer.routerId && { routerId: peer.routerId }),
  });
  const advertisements = config.pools.get("lan")?.bgpAdvertisements ?? [];
  const routes = bgpPaths([ip("198.18.0.1"), ip("2001:db8:1::1")], advertisements, "modern").map(
    lastResort,
  );
  const capabilities = { families: [4, 6], asn: undefined, extendedNextHop: true } as const;
  const open = encodeOpen({
    asn: 64_999,
    holdSeconds: 90,
    routerId: ip("192.0.2.9"),
    capabilities,
  });
  const events: Parameters<Session["step"]>[0][] = [
    { kind: "start" },
    { kind: "routes", routes, areAll: true },
    { kind: "connected", local: { address: ip("fe80::1"), others: [ip("2001:db8::2")] } },
    { kind: "received", bytes: open },
    { kind: "received", bytes: encodeBgpMessage("keepalive") },
  ];
  const commands = events.flatMap((event) => session.step(event, 0));
  assert.equal(session.status().prefixesSent, routes.length);
  return [...commands, ...session.step({ kind: "closed", why: "" }, 0)];
}

function checkCommand(command: SessionCommand): void {
  // Node runs a timer beyond 32 bits at once.
  if (command.kind === "set-timer")
    assert.ok(command.ms >= 0 && command.ms < 2 ** 31, JSON.stringify(command));
  if (command.kind === "set-timer" && command.name === "keepalive") assert.ok(command.ms >= 1000);
  if (command.kind !== "send") return;
  const { messages, fault } = new MessageReader().read(command.bytes);
  assert.equal(fault, undefined);
  for (const { type, body } of messages) assert.ok(type !== "open" || !isNotice(decodeOpen(body)));
}

describe("any history of configurations", () => {
  it("CFG-60, CFG-61, CFG-64: a start is never refused, no peer is lost to a mistake, and every message is valid", () => {
    const property = fc.property(fc.array(resources, { minLength: 1, maxLength: 3 }), (history) => {
      const source = new FedSource();
      for (const next of history) {
        const before = source.config?.peers.map(({ name }) => name) ?? [];
        source.feed(next);
        const { config } = source;
        assert.ok(config !== undefined);
        const stays = before.filter((name) =>
          next.peers?.some(({ metadata }) => metadata.name === name),
        );
        for (const name of stays) assert.ok(config.peers.some((peer) => peer.name === name));
        for (const peer of config.peers) commandsOf(peer, config).forEach(checkCommand);
      }
    });
    fc.assert(property, runs);
  });
});

/** The routes that this node sends to its BGP peers for Services. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { compileConfigMap } from "../../model/compiler/index.ts";
import type { Config } from "../../model/config/index.ts";
import { endpointsOfSlices } from "../election/index.ts";
import type { BGPAdvertisement, Node, Service } from "../../model/kube/index.ts";
import { formatPrefix } from "../../protocols/ip/index.ts";
import {
  bgp,
  configOf,
  inZone,
  peer,
  pool,
  withSettings,
} from "../../../test/support/resources.ts";
import { BgpProtocol, type BgpRoutes } from "./bgp-protocol.ts";
import { Speaker } from "./speaker.ts";
import type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";
import type { BgpCommand } from "./protocol-commands.ts";

type Command = SpeakerCommand<BgpRoutes> | BgpCommand;

const key = "shop/web";
const web = (policy = "Cluster", ...ips: string[]): SpeakerEvent => {
  const ingress = (ips.length > 0 ? ips : ["203.0.113.5"]).map((ip) => ({ ip }));
  const service: Service = {
    metadata: { name: "web", namespace: "shop", uid: "u" },
    spec: { type: "LoadBalancer", externalTrafficPolicy: policy },
    status: { loadBalancer: { ingress } },
  };
  return { kind: "service", key, service };
};
const on = (...nodes: string[]): SpeakerEvent => ({
  kind: "endpoints",
  key,
  endpoints: nodes.map((nodeName) => ({ nodeName, isReady: true, canServe: true })),
});
const node = (labels = {}, spec: Node["spec"] = {}): SpeakerEvent => {
  const object: Node = { metadata: { name: "n1", labels }, spec };
  return { kind: "node", name: "n1", node: object };
};

function speaker(config: Config, more: { bgpType?: string } = {}) {
  const options = { nodeName: "n1", ignoresExcludeLabel: false, ...more };
  const machine = new Speaker({
    ...options,
    configName: "metallb-system/config",
    lbClass: "",
    awaitsMembers: false,
    protocols: [new BgpProtocol(options)],
  });
  const step = (...events: SpeakerEvent[]) => events.flatMap((event) => machine.step(event));
  const accepted = (config: Config): SpeakerEvent => ({
    kind: "config",
    outcome: { kind: "accepted", config: config, warnings: [] },
  });
  const start = step(node(), on("n1"), accepted(config), { kind: "synced" }, web());
  return { step, start, accepted };
}

/** The announced routes by peer, and the reasons of withdrawals. */
const reported = (commands: readonly Command[]) =>
  commands.flatMap((command) => {
    if (command.kind === "peers") return `peers ${command.peers.map(({ name }) => name).join()}`;
    if (command.kind === "announce") {
      return [...command.announcement.payload].map(
        ([name, paths]) => `${name} ${paths.map(({ prefix }) => formatPrefix(prefix)).join()}`,
      );
    }
    return command.kind === "log" && "reason" in command.fields
      ? String(command.fields["reason"])
      : [];
  });

/** A peer with one of our annotations. */
const annotated = (name: string, value: string) =>
  withSettings(peer("tor-2", { peerAddress: "192.0.2.2" }), { [name]: value });

describe("BGP as a protocol", () => {
  const config = configOf({
    pools: [pool("lan", { addresses: ["203.0.113.0/24"] })],
    peers: [
      peer("tor-1"),
      peer("tor-2", { peerAddress: "192.0.2.2", nodeSelectors: [{ matchLabels: { rack: "r2" } }] }),
    ],
    bgpAdvertisements: [bgp("hosts", { peers: ["tor-1"] }), bgp("all", { aggregationLength: 24 })],
  });

  it("BGP-31: gives each peer the paths to the address that result from its advertisements", () => {
    const { start, step } = speaker(config);
    assert.deepEqual(reported(start), ["peers tor-1", "tor-1 203.0.113.0/24,203.0.113.5/32"]);
    const moved = step(node({ rack: "r2" }));
    assert.deepEqual(reported(moved), [
      "tor-1 203.0.113.0/24,203.0.113.5/32",
      "tor-2 203.0.113.0/24",
      "peers tor-1,tor-2",
    ]);
  });

  it("BGP-147: Services share one list of the peers that get them", () => {
    const { step } = speaker(config);
    step(node({ rack: "r2" }));
    const [first, second] = step(web("Cluster", "203.0.113.6"), web("Cluster", "203.0.113.7"))
      .filter((command) => command.kind === "announce")
      .map(({ status }) => (status as { peers: unknown }).peers);
    assert.deepEqual(first, ["tor-1", "tor-2"]);
    assert.equal(second, first);
  });

  it("FRR-15, FRK-3: names the peers of a configuration before its pass is complete", () => {
    const { step, accepted } = speaker(configOf({}));
    const kinds = step(accepted(config)).map(({ kind }) => kind);
    assert.deepEqual(kinds.slice(-2), ["peers", "passed-all"]);
  });

  it("BGP-25, K8S-4: a heartbeat of the node, or a label that selects no peer, passes no Service", () => {
    const { step } = speaker(config);
    const beat = node({ other: "label" });
    assert.ok(beat.kind === "node" && beat.node);
    const conditions = [
      { type: "Ready", status: "True", lastHeartbeatTime: "2026-01-01T00:00:10Z" },
    ];
    assert.deepEqual(step(beat), []);
    assert.deepEqual(step({ ...beat, node: { ...beat.node, status: { conditions } } }), []);
  });

  it("FRK-6: by frr-k8s a session carries its own family alone", () => {
    const overIpv6 = configOf({
      pools: [pool("lan", { addresses: ["203.0.113.0/24"] })],
      peers: [peer("four"), peer("six", { peerAddress: "2001:db8::1" })],
      bgpAdvertisements: [bgp("hosts")],
    });
    const routes = (bgpType: string) => reported(speaker(overIpv6, { bgpType }).start).slice(1);
    assert.deepEqual(routes("frr-k8s"), ["four 203.0.113.5/32"]);
    assert.deepEqual(routes("native"), ["four 203.0.113.5/32", "six 203.0.113.5/32"]);
  });

  it("BGP-22, FRR-13: passes on that the last BFD profile is gone, and new text for FRR", () => {
    const plain = { ...config, peers: [] };
    const fast = { name: "fast", echoMode: false, passiveMode: false };
    const withProfile = { ...plain, bfdProfiles: new Map([["fast", fast]]) };
    const { step, accepted } = speaker(withProfile);
    const passedOn = (config: Config) =>
      step(accepted(config)).flatMap((command) =>
        command.kind === "peers" ? [[command.bfdProfiles.size, command.bgpExtras]] : [],
      );
    assert.deepEqual(passedOn(plain), [[0, ""]]);
    assert.deepEqual(passedOn({ ...plain, bgpExtras: "ip forwarding" }), [[0, "ip forwarding"]]);
    assert.deepEqual(passedOn(plain), [[0, ""]]);
  });

  it("BGP-28, BGP-29: withdraws with the reason", () => {
    const { step } = speaker(config);
    assert.deepEqual(reported(step(on("n2"), web("Local"))).slice(-1), ["noLocalEndpoints"]);
    step(on("n1"));
    const excluded = step(node({ "node.kubernetes.io/exclude-from-external-load-balancers": "" }));
    assert.deepEqual(reported(excluded), ["nodeLabeledExcludeBalancers"]);
  });

  it("BGP-78: leaves slowly where the node is excluded, and at once where nothing here can serve", () => {
    const { step } = speaker(config);
    const handedOver = (commands: readonly Command[]) =>
      commands.flatMap((command) => (command.kind === "withdraw" ? [command.isHandedOver] : []));
    const label = { "node.kubernetes.io/exclude-from-external-load-balancers": "" };
    assert.deepEqual(handedOver(step(node(label))), [true]);
    step(node());
    assert.deepEqual(handedOver(step(on("n2"), web("Local"))), [false]);
  });

  it("BGP-30, BGP-78: a cordoned node is the last choice of peers that ask for it, and no other change", () => {
    const peers = [peer("tor-1"), annotated("drain-on-cordon", "true")];
    const { step } = speaker(
      configOf({
        pools: [pool("lan", { addresses: ["203.0.113.0/24"] })],
        peers,
        bgpAdvertisements: [bgp("hosts", { communities: ["64512:7"], localPref: 200 })],
      }),
    );
    const sent = (commands: readonly Command[]) =>
      commands.flatMap((command) =>
        command.kind !== "announce"
          ? []
          : [...command.announcement.payload].map(([name, [path]]) => [
              name,
              path?.localPref,
              path?.communities.map((each) => `${each >>> 16}:${each & 0xffff}`).join(),
            ]),
      );
    const usual = ["tor-1", 200, "64512:7"];
    assert.deepEqual(sent(step(node({}, { unschedulable: true }))), [
      usual,
      ["tor-2", 0, "64512:7,65535:0"],
    ]);
    assert.deepEqual(sent(step(node())), [usual, ["tor-2", 200, "64512:7"]]);
  });

  it("BGP-88: the newest Service waits where a router takes no more, and the user reads why", () => {
    const { step } = speaker(
      configOf({
        pools: [pool("lan", { addresses: ["203.0.113.0/24"] })],
        peers: [annotated("max-prefixes", "1")],
        bgpAdvertisements: [bgp("hosts")],
      }),
    );
    const pass = (...events: SpeakerEvent[]) => {
      const commands = step(...events);
      while (commands.at(-1)?.kind === "continue") commands.push(...step({ kind: "continue" }));
      return commands;
    };
    pass(web());
    const later = { ...web(), key: "shop/later" };
    assert.ok(later.kind === "service" && later.service);
    const { metadata } = later.service;
    const status = { loadBalancer: { ingress: [{ ip: "203.0.113.6" }] } };
    const created = { ...metadata, name: "later", creationTimestamp: "2026-01-01T00:00:00Z" };
    const endpoints = [{ nodeName: "n1", isReady: true, canServe: true }];
    const waiting = pass(
      { kind: "endpoints", key: "shop/later", endpoints },
      { ...later, service: { ...later.service, metadata: created, status } },
    );
    const notes = waiting.flatMap((command) =>
      command.kind === "record-event" ? [command.note] : [],
    );
    assert.deepEqual(
      notes.map(({ reason, object }) => [reason, object.name]),
      [["PrefixLimitReached", "later"]],
    );
    assert.match(notes[0]?.message ?? "", /BGPPeer "tor-2".*allows \(1\)/);
    assert.deepEqual(reported(waiting), []);
    // The first one goes, and the next takes its place.
    assert.ok(
      reported(pass({ kind: "service", key, service: undefined })).includes("tor-2 203.0.113.6/32"),
    );
  });

  it("BGP-22: passes on that the last BFD profile is gone", () => {
    const one = { name: "fast", echoMode: false, passiveMode: false };
    const { step, accepted } = speaker({ ...config, bfdProfiles: new Map([["fast", one]]) });
    const counts = step(accepted({ ...config, bfdProfiles: new Map() })).flatMap((command) =>
      command.kind === "peers" ? [command.bfdProfiles.size] : [],
    );
    assert.deepEqual(counts, [0]);
  });

  it("OLD-1, EVAC-1: a ConfigMap's pool goes to all of its peers, until the node is evacuated", () => {
    const compiled = compileConfigMap(`
peers: [{my-asn: 64512, peer-asn: 64513, peer-address: 192.0.2.1}]
address-pools: [{name: wan, protocol: bgp, addresses: [203.0.113.0/24]}]`);
    assert.ok(compiled.ok);
    const { start, step } = speaker(compiled.config);
    assert.deepEqual(reported(start), ["peers peer1", "peer1 203.0.113.5/32"]);
    const labels = { "node.kubernetes.io/exclude-from-external-load-balancers": "" };
    assert.deepEqual(reported(step(node(labels))), ["peer1 203.0.113.5/32"]);
    const metadata = { name: "n1", labels, annotations: { "metallb-ts/evacuated": "" } };
    const commands = step({ kind: "node", name: "n1", node: { metadata } });
    assert.ok(commands.some((command) => command.kind === "withdraw" && command.isHandedOver));
  });
});

describe("what routers choose a node by", () => {
  const inner = peer("inner", { peerAddress: "192.0.2.2", peerASN: 64600 });
  const resources = {
    pools: [pool("lan", { addresses: ["203.0.113.0/24", "2001:db8:1::/64"] })],
    peers: [peer("outer", { dualStackAddressFamily: true }), inner].map((peer) =>
      withSettings(peer, { "drain-on-cordon": "true" }),
    ),
    nodes: new Map([
      ["n1", { zone: "a" }],
      ["n2", { zone: "b" }],
    ]),
  };
  const started = (...bgpAdvertisements: BGPAdvertisement[]) =>
    speaker(configOf({ ...resources, bgpAdvertisements }, { scope: { nodeName: "n1" } }));
  /** One attribute of each path in the last announcement, by peer. */
  const sent = (commands: readonly Command[], field: "prepends" | "med" | "weight") => {
    const routes =
      commands.findLast((command) => command.kind === "announce")?.announcement.payload ?? [];
    return Object.fromEntries(
      [...routes].map(([name, paths]) => [name, paths.map((path) => path[field])]),
    );
  };
  const standby = { "as-path-prepend": "3", med: "50" };

  it("BGP-140, BGP-141: a peer in the own AS gets the MED, and no prepends", () => {
    const { start } = started(withSettings(bgp("standby"), standby));
    assert.deepEqual(sent(start, "prepends"), { inner: [undefined], outer: [3] });
    assert.deepEqual(sent(start, "med"), { inner: [50], outer: [50] });
  });

  it("BGP-142: an advertisement without a value has no say, and of the others the lowest counts", () => {
    const general = [bgp("all"), withSettings(bgp("standby"), standby)];
    assert.deepEqual(sent(started(...general).start, "prepends")["outer"], [3]);
    const preferred = (zone: string) =>
      withSettings(bgp("preferred", { nodeSelectors: [inZone(zone)] }), {
        "as-path-prepend": "0",
        med: "7",
      });
    const [here, elsewhere] = ["a", "b"].map((zone) => started(...general, preferred(zone)).start);
    assert.deepEqual(sent(here ?? [], "prepends")["outer"], [0]);
    assert.deepEqual(sent(here ?? [], "med")["outer"], [7]);
    assert.deepEqual(sent(elsewhere ?? [], "med")["outer"], [50]);
  });

  it("BGP-142: an aggregate has the attributes of its own advertisement", () => {
    const aggregate = withSettings(bgp("world", { aggregationLength: 24 }), standby);
    assert.deepEqual(sent(started(bgp("near"), aggregate).start, "med")["outer"], [undefined, 50]);
  });

  const weighted = (name: string) => withSettings(bgp(name), { weight: "endpoints" });

  it("BGP-143: the weight follows the node's ready endpoints, with the policy Local only", () => {
    const { start, step } = started(weighted("a"), weighted("b"), bgp("c"));
    assert.deepEqual(sent(start, "weight")["outer"], [undefined]);
    assert.deepEqual(sent(step(web("Local")), "weight")["outer"], [1]);
    assert.deepEqual(sent(step(on("n1", "n2", "n1", "n1")), "weight"), { inner: [3], outer: [3] });
    const terminating = { nodeName: "n1", isReady: false, canServe: true };
    const endpoints = [terminating, terminating];
    assert.deepEqual(sent(step({ kind: "endpoints", key, endpoints }), "weight")["outer"], [1]);
  });

  it("BGP-143: each address of a dual-stack Service counts the endpoints of its family", () => {
    const slice = (addressType: string, ...addresses: string[]) => ({
      metadata: { name: addressType },
      addressType,
      endpoints: addresses.map((address) => ({ addresses: [address], nodeName: "n1" })),
    });
    const endpoints = endpointsOfSlices([
      slice("IPv4", "10.1.0.1", "10.1.0.2", "10.1.0.3"),
      slice("IPv6", "fd00::1", "fd00::2"),
    ]);
    const both = web("Local", "203.0.113.5", "2001:db8:1::5");
    const commands = started(weighted("a")).step(both, { kind: "endpoints", key, endpoints });
    assert.deepEqual(sent(commands, "weight")["outer"], [3, 2]);
  });

  it("BGP-145: a preferred node that leaves prepends as much as the standby nodes of that peer", () => {
    const leaving = (peers: string[]) => {
      const others = withSettings(bgp("b", { nodeSelectors: [inZone("b")], peers }), standby);
      const { start, step } = started(bgp("a", { nodeSelectors: [inZone("a")] }), others);
      assert.deepEqual(sent(start, "prepends")["outer"], [undefined]);
      const prepends = sent(step(node({}, { unschedulable: true })), "prepends");
      assert.deepEqual(prepends["inner"], [undefined]);
      return prepends["outer"];
    };
    assert.deepEqual([[], ["outer"], ["inner"]].map(leaving), [[3], [3], [undefined]]);
  });
});

describe("BGP with peers that differ", () => {
  const pools = [pool("lan", { addresses: ["203.0.113.0/24"] })];

  /** tor-2 takes one prefix. Returns the function that says which peers get shop/web and shop2/web after events. */
  function limited() {
    const configWith = (spec: Parameters<typeof bgp>[1]) =>
      configOf({
        pools,
        peers: [peer("tor-1"), annotated("max-prefixes", "1")],
        bgpAdvertisements: [bgp("all", spec)],
      });
    const { step, accepted } = speaker(configWith({}));
    const peersOf = new Map<string, string>();
    const after = (...events: SpeakerEvent[]): string[] => {
      for (const command of step(...events, { kind: "continue" })) {
        if (command.kind === "withdraw") peersOf.set(command.service, "");
        if (command.kind === "announce")
          peersOf.set(command.service, [...command.announcement.payload.keys()].join());
      }
      return [key, "shop2/web"].map((service) => peersOf.get(service) ?? "");
    };
    const ofOther = (event: SpeakerEvent) => ({ ...event, key: "shop2/web" });
    return {
      after,
      first: after(ofOther(web("Cluster", "203.0.113.6")), ofOther(on("n1"))),
      configured: (spec: object) => accepted(configWith(spec)),
    };
  }

  it("BGP-88: a Service waits only for the full router, and while the older one has endpoints", () => {
    const { after, first } = limited();
    assert.deepEqual(first, ["tor-1,tor-2", "tor-1"]);
    assert.deepEqual(after(on()), ["", "tor-1,tor-2"]);
    assert.deepEqual(after(on("n1")), first);
  });

  it("BGP-88: the limit follows a node that may announce again", () => {
    const { after, first } = limited();
    const excluded = node({ "node.kubernetes.io/exclude-from-external-load-balancers": "" });
    assert.deepEqual(after(excluded, web()), ["", ""]);
    assert.deepEqual(after(node()), first);
  });

  it("BGP-88: nobody waits once the prefixes are aggregated", () => {
    const { after, configured } = limited();
    assert.deepEqual(after(configured({ aggregationLength: 24 })), ["tor-1,tor-2", "tor-1,tor-2"]);
  });

  it("BGP-145: a last resort is longer than the standby paths of its own peer", () => {
    const draining = (name: string, peerAddress: string) =>
      withSettings(peer(name, { peerAddress }), { "drain-on-cordon": "true" });
    const config = configOf({
      pools,
      peers: [draining("a", "192.0.2.1"), draining("b", "192.0.2.2")],
      bgpAdvertisements: [bgp("all")],
    });
    const pathsWith = (...prepends: [string, number][]) => {
      const commands = speaker({ ...config, standbyPrepends: new Map(prepends) }).step(
        node({}, { unschedulable: true }),
      );
      return commands.flatMap((command) =>
        command.kind === "announce" ? [...command.announcement.payload.values()] : [],
      );
    };
    const [[plain], [longer]] = [pathsWith(), pathsWith(["a", 9])];
    assert.notDeepEqual(plain, longer);
    assert.deepEqual(pathsWith(["b", 9]), [plain, longer]);
  });
});

/** What the tables of ping, gateways, detours and trials do to packets, and the messages that all tables share. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RunningTable, type TestPacket } from "../../../test/support/running-table.ts";
import { addressBytes, parseAddress, parsePrefix } from "../ip/index.ts";
import { machineNumber } from "./attributes.ts";
import { detourElements, detourRules, detourTable } from "./detour-rules.ts";
import { nft } from "./expressions.ts";
import { forwardingTable } from "./forwarding-rules.ts";
import { gatewayRules, gatewayTable } from "./gateway-rules.ts";
import { holdTable } from "./hold-rules.ts";
import { pingRules, pingTable } from "./ping-rules.ts";
import {
  conntrackRequest,
  elementsRequest,
  generationRequest,
  removalMessages,
  rulesRequest,
  type TableLayout,
  tableRequest,
  transaction,
} from "./table-messages.ts";
import { trialRules, trialTable } from "./trial-rules.ts";
import { hexOf, WantedTable } from "./wanted-table.ts";

const ip = (text: string) => parseAddress(text)!;
const accepted = { verdict: "accept" };
const dropped = { verdict: "drop" };
const families = [
  { family: 4, net: "192.0.2.", bits: 30, icmp: 1, request: 8, reply: "0000fffe0001", redirect: 5 },
  {
    family: 6,
    net: "2001:db8::",
    bits: 126,
    icmp: 58,
    request: 128,
    reply: "81007efe0001",
    redirect: 137,
  },
] as const;

function open(layout: TableLayout, leased?: number) {
  const times = { durationMs: 1000, renewalMs: 100, checkMs: 100 };
  const lease = leased === undefined ? undefined : { keys: [Uint8Array.of(leased)], ...times };
  return { wanted: new WantedTable(layout, lease), kernel: new RunningTable() };
}

function placesOf({ hooks }: RunningTable): string[] {
  return [...hooks].map(([chain, at]) => `${chain}: ${at.type} ${at.hook} ${at.priority}`);
}

for (const { family, net, bits, icmp, request, reply, redirect } of families) {
  const [service, client] = [`${net}4`, `${net}200`];
  const syn = { source: client, destination: service };

  it(`SETUP-9: a reset guard drops only unknown TCP segments to its addresses, IPv${family}`, () => {
    const kernel = new RunningTable();
    kernel.write(holdTable(family, [ip(service)]));
    const segment: TestPacket = { ...syn, flags: ["ACK"], state: "new" };
    const changes: Partial<TestPacket>[] = [
      {},
      { flags: ["SYN"] },
      { state: "established" },
      { protocol: "UDP" },
      { destination: client },
    ];
    assert.deepEqual(
      [
        kernel.isOwned,
        ...changes.map((change) => kernel.run("prerouting", { ...segment, ...change })),
      ],
      [true, dropped, accepted, accepted, accepted, accepted],
    );
  });

  describe(`PING-7: the table of ping, IPv${family}`, () => {
    const transport = Uint8Array.of(request, 0, ~request, 0xfe, 0, 1);
    const echo: TestPacket = { ...syn, protocol: "ICMP", transport };

    function openPing() {
      const { wanted, kernel } = open(pingTable({ family, name: "ping" }), icmp);
      const addresses = [4, 5, 7].map((host) => ip(`${net}${host}`));
      wanted.setRules(pingRules(family, addresses));
      wanted.setElement("addresses", { key: addressBytes(ip(service)) });
      kernel.write(wanted);
      return { wanted, kernel };
    }

    it("comes before firewalls, outlives the speaker, and replaces an earlier one", () => {
      const { kernel } = openPing();
      assert.deepEqual(placesOf(kernel), [
        "forward: filter forward -150",
        "input: filter input -150",
        "output: route output -150",
      ]);
      kernel.write(new WantedTable(pingTable({ family, name: "ping" })));
      assert.deepEqual([kernel.created, kernel.isOwned], [2, false]);
    });

    it("keeps the kernel from forwarding or answering requests for the addresses, and nothing else", () => {
      const { kernel } = openPing();
      const others = [{ destination: client }, { protocol: "UDP" }, { transport: Buffer.of(3, 0) }];
      for (const hook of ["forward", "input"] as const) {
        assert.deepEqual(kernel.run(hook, echo), dropped);
        for (const change of others as Partial<TestPacket>[])
          assert.deepEqual(kernel.run(hook, { ...echo, ...change }), accepted);
      }
    });

    it("turns a request of the node into its reply", () => {
      const turned = { source: service, destination: client, transport: reply };
      assert.deepEqual(openPing().kernel.run("output", echo), { ...accepted, ...turned });
    });

    it("drops redirects about the addresses only", () => {
      const { kernel } = openPing();
      const verdicts = [3, 4, 5, 6, 7, 8].map((host) => {
        const about = addressBytes(ip(`${net}${host}`));
        const transport = Buffer.concat([Buffer.of(redirect), Buffer.alloc(23), about]);
        return kernel.run("output", { ...echo, transport }).verdict;
      });
      assert.deepEqual(verdicts, ["accept", "drop", "drop", "accept", "drop", "accept"]);
    });

    it("expires unless its lease is renewed", () => {
      const { wanted, kernel } = openPing();
      kernel.advance(1000);
      kernel.write(wanted);
      assert.deepEqual(kernel.run("input", echo), accepted);
      wanted.renewLease();
      kernel.write(wanted);
      assert.deepEqual(kernel.run("input", echo), dropped);
    });
  });

  describe(`GW-3: the table of gateways, IPv${family}`, () => {
    const marked = (connectionMark: number) => ({ ...accepted, connectionMark });

    function openGateways() {
      const { wanted, kernel } = open(gatewayTable(family, "gateways"), 6);
      const prefixes = [parsePrefix(`${service}/${bits}`)!];
      const networks = [1, 34].map((number) => ({ number, interface: `eth${number}`, prefixes }));
      wanted.setRules(gatewayRules(family, networks));
      wanted.setElement("nodes", { key: addressBytes(ip(`${net}99`)) });
      kernel.write(wanted);
      const arrive = (more: Partial<TestPacket>) => kernel.run("prerouting", { ...syn, ...more });
      return { kernel, arrive };
    }

    it("marks before kube-proxy and behind firewalls, and replaces an earlier table", () => {
      const { kernel } = openGateways();
      assert.deepEqual(placesOf(kernel), [
        "requests: filter prerouting -148",
        "answers: filter prerouting 1000",
        "own-answers: route output 1000",
        "routed: filter postrouting 1000",
      ]);
      kernel.write(new WantedTable(gatewayTable(family, "gateways")));
      assert.deepEqual([kernel.created, kernel.isOwned], [2, false]);
    });

    it("marks a connection to the pool by the interface on which it arrives", () => {
      const { kernel, arrive } = openGateways();
      assert.deepEqual(
        [3, 4, 7, 8].map((host) => arrive({ from: "eth1", destination: `${net}${host}` })),
        [accepted, marked(0x1001), marked(0x1001), accepted],
      );
      assert.deepEqual(arrive({ from: "eth34", connectionMark: 0x2_00ff }), marked(0x2_10e2));
      assert.deepEqual([arrive({}), arrive({ from: "eth1", isReply: true })], [accepted, accepted]);
      kernel.advance(1000);
      assert.deepEqual(arrive({ from: "eth1" }), accepted);
    });

    it("GW-4: gives a connection that another node hands over to the first gateway", () => {
      const { arrive } = openGateways();
      assert.deepEqual(
        [128, 129, 209, 210].map((ttl) => arrive({ ttl })),
        [accepted, marked(0x1001), marked(0x1001), accepted],
      );
      assert.deepEqual(arrive({ ttl: 209, source: `${net}99` }), accepted);
      assert.deepEqual(arrive({ ttl: 209, state: "established" }), accepted);
    });

    it("marks replies only while they are routed, and keeps the bits of others", () => {
      const { kernel } = openGateways();
      const answer = { ...syn, isReply: true, connectionMark: 0x2_1022, mark: 0x4001 };
      for (const hook of ["prerouting", "output"] as const) {
        assert.deepEqual(kernel.run(hook, answer), { ...accepted, mark: 0xd022 });
        assert.deepEqual(kernel.run(hook, { ...answer, isReply: false }), accepted);
        assert.deepEqual(kernel.run(hook, { ...answer, connectionMark: 0x22 }), accepted);
      }
      const leave = (mark: number) => kernel.run("postrouting", { ...syn, mark });
      assert.deepEqual([leave(0xd022), leave(0x1022)], [{ ...accepted, mark: 0x4000 }, accepted]);
    });
  });

  describe(`NODE-7: the table of detours, IPv${family}`, () => {
    const pods = [1, 2, 3].map((host) => ({ ip: ip(`${net}1${host}`), port: 8080 + host }));

    function openDetours() {
      const { wanted, kernel } = open(detourTable(family, "detours"));
      wanted.setRules(detourRules(family, [1, 2, 3]));
      const detours = [1, 2, 3].map((count) => {
        const port = { ip: ip(service), protocol: "TCP", port: 440 + count } as const;
        return { ...port, pods: pods.slice(0, count) };
      });
      wanted.setElementsOf("default/web", "pods", detourElements(detours)["pods"]!);
      kernel.write(wanted);
      return kernel;
    }

    it("translates before kube-proxy, masquerades behind it, and ends with the speaker", () => {
      const kernel = openDetours();
      assert.deepEqual(placesOf(kernel), [
        "prerouting: nat prerouting -110",
        "forward: filter forward -110",
        "postrouting: nat postrouting 110",
      ]);
      assert.equal(kernel.isOwned, true);
      assert.throws(() => kernel.write(new WantedTable(detourTable(family, "detours"))), /EEXIST/);
    });

    it("sends a connection to any pod of its port, and leaves other ports alone", () => {
      const kernel = openDetours();
      const arrive = (more: Partial<TestPacket>) =>
        kernel.run("prerouting", { ...syn, mark: 0x12, ...more });
      const portsOf = (destinationPort: number) =>
        [0, 1, 2].map((random) => arrive({ destinationPort, random }).dnat?.port);
      assert.deepEqual([441, 442, 443].map(portsOf), [
        [8081, 8081, 8081],
        [8081, 8082, 8081],
        [8081, 8082, 8083],
      ]);
      const dnat = { address: `${net}11`, port: 8081 };
      assert.deepEqual(arrive({ destinationPort: 443 }), { ...accepted, dnat, mark: 0x4012 });
      assert.deepEqual(arrive({ destinationPort: 443, protocol: "UDP" }), accepted);
    });

    it("masquerades translated connections that still have the mark", () => {
      const kernel = openDetours();
      const leave = (mark: number, isTranslated: boolean) =>
        kernel.run("postrouting", { ...syn, mark, isTranslated });
      assert.deepEqual(
        [leave(0x4012, true), leave(0x12, true), leave(0x4012, false)],
        [{ ...accepted, masquerade: 0x10, mark: 0x12 }, accepted, accepted],
      );
    });
  });

  describe(`EVAC-9: the table of a trial, IPv${family}`, () => {
    const segment = { ...syn, seq: 0x0102_0304 };

    function openTrial(neighbor?: string) {
      const { wanted, kernel } = open(trialTable(family, "trial"));
      const trial = { client: ip(client), seq: segment.seq };
      wanted.setRules(trialRules({ ...trial, neighbor: neighbor ? ip(neighbor) : undefined }));
      kernel.write(wanted);
      return kernel;
    }

    it("counts its segments before and behind the firewall, and lets none leave", () => {
      const kernel = openTrial(`${net}2`);
      const arrived = { ...dropped, counted: ["arrived"] };
      assert.deepEqual(placesOf(kernel), [
        "arrived: filter prerouting -1000",
        "left: filter postrouting 1000",
      ]);
      const copy = { to: `${net}2`, ttl: 59 };
      assert.deepEqual(kernel.run("prerouting", segment), { ...arrived, copy });
      assert.deepEqual(openTrial().run("prerouting", segment), arrived);
      assert.deepEqual(kernel.run("postrouting", segment), { ...dropped, counted: ["left"] });
      assert.deepEqual(
        kernel.run("postrouting", { source: service, destination: client }),
        dropped,
      );
    });

    it("leaves other packets alone", () => {
      const kernel = openTrial(`${net}2`);
      for (const change of [{ seq: 1 }, { source: service }, { protocol: "UDP" }] as const)
        for (const hook of ["prerouting", "postrouting"] as const)
          assert.deepEqual(kernel.run(hook, { ...segment, ...change }), accepted);
    });
  });
}

describe("the messages of a table", () => {
  const name = { family: 6, name: "abc" } as const;
  const hex = (...parts: string[]) => parts.join("").replaceAll(" ", "");
  const noSequence = "00000000 00000000";
  const ofTable = `${noSequence} 0a000000 08000100 61626300`;

  it("stand between the begin and the end of a batch for nftables", () => {
    assert.deepEqual(transaction(removalMessages(name)).map(hexOf), [
      hex("14000000 1000 0100", noSequence, "0000000a"),
      hex("1c000000 000a 0104", ofTable),
      hex("1c000000 020a 0100", ofTable),
      hex("14000000 1100 0100", noSequence, "0000000a"),
    ]);
  });

  it("ask for the table, elements, rules, the generation and tracked connections", () => {
    const requests = [tableRequest(name), elementsRequest(name, "s"), rulesRequest(name, "c")];
    assert.deepEqual(
      [...requests, generationRequest(), conntrackRequest({ family: 6 })].map(hexOf),
      [
        hex("1c000000 010a 0100", ofTable),
        hex("24000000 0d0a 0103", ofTable, "06000200 73000000"),
        hex("24000000 070a 0103", ofTable, "06000200 63000000"),
        hex("14000000 100a 0100", noSequence, "00000000"),
        hex("14000000 0101 0103", noSequence, "0a000000"),
      ],
    );
  });

  it("give sets the types by which nft lists them", () => {
    const layoutsOf = (family: 4 | 6, ...sets: string[]) => {
      const setup = { isLasting: true, hasIpvs: false };
      const { wanted, kernel } = open(forwardingTable({ family, name: "abc" }, setup));
      kernel.write(wanted);
      return sets.map((set) => kernel.setLayouts.get(set));
    };
    assert.deepEqual(layoutsOf(4, "addresses", "first-ports", "first-chains", "served", "hold"), [
      { flags: 0, keyType: 7, keyBytes: 4 },
      { flags: 8, keyType: 0o07_14_15, keyBytes: 12, valueType: 19, valueBytes: 4 },
      { flags: 8, keyType: 19, keyBytes: 4, valueType: 0xffff_ff00 },
      { flags: 0, keyType: 0o07_14_15, keyBytes: 12, statement: "counter" },
      { flags: 0x10, keyType: 12, keyBytes: 1 },
    ]);
    assert.deepEqual(layoutsOf(6, "addresses"), [{ flags: 0, keyType: 8, keyBytes: 16 }]);
  });

  it("FWD-10: begin each hook's rules with the guard, whose rule has a comment", () => {
    const { wanted, kernel } = open(pingTable(name));
    wanted.setRules({ input: [[nft.drop()]], forward: [], own: [[nft.drop()]] });
    const messages = wanted.takeMessages();
    kernel.apply(messages);
    const comment = "matches nothing, unless this table was loaded from a saved ruleset";
    assert.ok(Buffer.concat(messages).includes(`\x07\0\0\x43${comment}\0`));
    assert.deepEqual(
      ["input", "forward", "own"].map((chain) => kernel.mentions(chain, "saved-copy")),
      [true, false, false],
    );
    const guarded = () => kernel.run("input", { source: "::1", destination: "::2" });
    assert.deepEqual(guarded(), dropped);
    wanted.setElement("empty", { key: Uint8Array.of(6), value: Uint8Array.of(6) });
    kernel.write(wanted);
    assert.deepEqual(guarded(), accepted);
  });

  it("carry 200 elements each, as the length of an attribute has 16 bits", () => {
    const counts = [200, 201, 401].map((count) => {
      const { wanted, kernel } = open(pingTable({ family: 4, name: "abc" }));
      kernel.write(wanted);
      for (let index = 0; index < count; index++)
        wanted.setElement("addresses", { key: machineNumber(index) });
      const messages = wanted.takeMessages();
      kernel.apply(messages);
      return [messages.length, kernel.sets.get("addresses")!.size];
    });
    assert.deepEqual(counts, [
      [1, 200],
      [2, 201],
      [3, 401],
    ]);
  });
});

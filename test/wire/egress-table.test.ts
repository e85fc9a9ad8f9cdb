/** This process is a node with the tables of egress and closed ports, between a pod and a server, in a real kernel. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { KeptTable } from "../../src/platform/linux/index.ts";
import { parseAddress, parsePrefix } from "../../src/protocols/ip/index.ts";
import {
  addressElement,
  closedPortTable,
  type EgressRules,
  egressMark,
  egressTable,
  entranceRules,
  portKey,
  type WantedTable,
} from "../../src/protocols/netfilter/index.ts";
import {
  LineProgram,
  type LinkPlan,
  ownHost,
  TestNetwork,
  whyNoNamespaces,
} from "../support/index.ts";

const skip = whyNoNamespaces("nft");

const mac = "02:00:00:00:00:09";
const families = [
  { family: 4, pods: "10.1.0.", lan: "192.0.2.", far: "198.51.100.", bits: 24 },
  { family: 6, pods: "fd00:a::", lan: "fd00:1::", far: "fd00:f::", bits: 64 },
] as const;
const ip = (text: string) => parseAddress(text)!;
const here = (script: string) => execFileSync("bash", ["-ec", script]);
const reloadRuleset = () =>
  here('saved=$(nft list ruleset); nft flush ruleset; nft -f - <<<"$saved"');

const network = new TestNetwork();
const [pod, server] = ["pod", "server"];

function ask(from: string, host: string, port = 25, protocol = "tcp"): string {
  const script = `exec 2>&1 3<>/dev/${protocol}/${host}/${port}; echo >&3; dd count=1 status=none <&3`;
  return network.run(from, ["timeout", "20", "bash", "-ec", script]).stdout;
}

function write(context: TestContext, wanted: WantedTable): Promise<void> {
  const table = new KeptTable(wanted.layout);
  context.after(() => table.close());
  return table.set(wanted);
}

/** This node has the address 1, and the host 9. */
function linkTo(host: string, name: "pods" | "lan"): LinkPlan {
  const addresses = (last: number) => families.map((net) => `${net[name]}${last}/${net.bits}`);
  return [
    { host: ownHost, name: name === "pods" ? "cni0" : name, addresses: addresses(1) },
    { host, name: "eth0", mac, addresses: addresses(9) },
  ];
}

const hosts = {
  [ownHost]: {
    sysctls: { "ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1 },
    routes: families.map(({ far, lan }) => `${far}9 via ${lan}9`),
  },
  pod: { routes: families.map(({ pods }) => `default via ${pods}1`) },
  server: {
    loopback: families.flatMap(({ far }) => [`${far}9`, `${far}7`]),
    routes: families.map(({ lan }) => `default via ${lan}1`),
  },
};

describe("a node between a pod and a server", { skip, timeout: 120_000 }, () => {
  let programs: LineProgram[] = [];
  before(async () => {
    await network.add({ hosts, links: [linkTo(pod, "pods"), linkTo(server, "lan")] });
    const command = [
      process.execPath,
      join(import.meta.dirname, "../platforms/source-server.ts"),
      "25",
      "26",
    ];
    programs = [pod, server].map((host) => new LineProgram(network.on(host, command)));
    for (const program of programs) await program.line(Boolean);
  });
  after(() => Promise.all(programs.map((program) => program.stop())));

  for (const { family, pods, lan, far, bits } of families) {
    const name = { family, name: "metallb-ts-test" };
    const [own, shown] = [`${pods}9`, `${far}240`];
    const limits = {
      ports: [{ protocol: "TCP", first: 25, last: 25 }],
      only: [],
      except: [],
    } as const;
    const source = {
      address: ip(shown),
      pods: [{ ip: ip(own), mac }],
      limits,
      interfaces: ["lan"],
      sourcePorts: { TCP: [1024, 6399], UDP: [32_768, 35_455] },
      keepsChosenPorts: true,
    } as const;

    it(`EGR-2, EGR-5, FWD-10: IPv${family} is translated only for that pod, on its way out`, async (context) => {
      const seen = async (more: Partial<EgressRules>) => {
        await write(
          context,
          egressTable(name, { sources: [source], nodes: [], podRanges: [], ...more }, 60_000)!,
        );
        return ask(pod, `${far}9`);
      };
      const range = [parsePrefix(`${far}0/${bits}`)!];
      const others = [
        { pods: [{ ip: ip(own), mac: "02:00:00:00:00:08" }] },
        { interfaces: ["eth1"] },
        { limits: { ...limits, except: range } },
      ].map((more) => ({ ...source, ...more }));
      for (const more of [
        { nodes: [ip(`${far}9`)] },
        { nodes: [ip(`${lan}9`)] },
        { addresses: [ip(`${far}9`)] },
        { podRanges: range },
        { sources: others },
      ])
        assert.equal(await seen(more), own);
      assert.deepEqual(
        [await seen({ sources: [...others, source] }), ask(pod, `${far}9`, 26)],
        [shown, own],
      );
      reloadRuleset();
      assert.equal(ask(pod, `${far}9`), own);
    });

    it(`EGR-10: the first IPv${family} connection of an unknown pod waits for its rule, and no longer than the kernel's timeout`, async (context) => {
      const table = new KeptTable(name);
      context.after(() => table.close());
      const set = (more: Partial<EgressRules>) =>
        table.set(egressTable(name, { sources: [], nodes: [], podRanges: [], ...more }, 60_000));
      // Either the range or the name of the interface is enough.
      const podRanges = family === 4 ? [] : [parsePrefix(`${pods}0/${bits}`)!];
      const hold = { sources: [source], podRanges, knownPods: [] };
      const first = async (meanwhile: () => Promise<void>): Promise<string> => {
        await set({ hold });
        const script = `require("net").connect(25, "${far}9", function () { this.write("?"); })
          .on("connectionAttempt", () => setImmediate(() => console.log("sent")))
          .on("data", (data) => { console.log(String(data)); process.exit(); })`;
        const client = new LineProgram(network.on(pod, [process.execPath, "-e", script]));
        await client.line(Boolean);
        await meanwhile();
        await client.line(Boolean, 1);
        return client.lines[1]!;
      };
      assert.equal(await first(() => set({ sources: [source] })), shown);
      if (family === 4) assert.equal(await first(async () => {}), own);
    });

    it(`EGR-11: IPv${family} packets of a covered connection have the mark of their gateway`, async (context) => {
      const route = (change: string) =>
        here(
          `ip -${family} rule ${change} fwmark ${egressMark(7)} table 7; ip route ${change} ${far}7 via ${lan}9 table 7`,
        );
      route("add");
      context.after(() => route("del"));
      const sources = [{ ...source, gateway: 7 }];
      await write(context, egressTable(name, { sources, nodes: [], podRanges: [] }, 60_000)!);
      assert.equal(ask(pod, `${far}7`), shown);
      assert.doesNotThrow(reloadRuleset);
    });

    it(`CLS-1, CLS-2, CLS-3, FWD-10: IPv${family} is refused unless a Service or kube-proxy has the port, or the node only routes it`, async (context) => {
      const table = closedPortTable(name, false);
      for (const text of [own, shown, `${far}9`])
        table.setElement("addresses", addressElement(ip(text)));
      table.setElement("near", addressElement(ip(shown)));
      table.setRules(entranceRules(family, { routed: [], others: ["lan"] }));
      table.setElement("ports", { key: portKey({ ip: ip(own), protocol: "TCP", port: 25 }) });
      await write(context, table);
      const word = family === 4 ? "ip" : "ip6";
      here(
        `nft 'table ${word} proxy { chain services { type nat hook prerouting priority -100; tcp dport 80 dnat to ${family === 4 ? `${lan}9` : `[${lan}9]`}:25; }; }'`,
      );
      assert.deepEqual([ask(pod, shown, 80), /^[\d.:f]/.test(ask(server, own))], [own, true]);
      for (const answer of [ask(server, own, 26), ask(server, own, 25, "udp"), ask(pod, shown, 26)])
        assert.match(answer, /refused/);
      assert.equal(ask(pod, `${far}9`, 26), own);
      reloadRuleset();
      assert.equal(ask(server, own, 26), ask(server, own));
    });
  }
});

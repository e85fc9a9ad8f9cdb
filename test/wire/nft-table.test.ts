/** This process is a node with each of the speaker's tables, in a real kernel. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it, type TestContext } from "node:test";
import { BalancedPorts } from "../../src/announce/forwarding/balanced-ports.ts";
import { hasNftTable, hasOriginalNftTable, KeptTable } from "../../src/platform/linux/index.ts";
import { NftConnection } from "../../src/platform/linux/nft-connection.ts";
import { type Family, parseAddress, parsePrefix } from "../../src/protocols/ip/index.ts";
import {
  detourRules,
  detourTable,
  forwardingRules,
  forwardingTable,
  gatewayRules,
  gatewayTable,
  neighborRules,
  nft as steps,
  type NftRule,
  pingRules,
  pingTable,
  replyRules,
  roundLimitRules,
  type TableLayout,
  timedKeys,
  WantedTable,
} from "../../src/protocols/netfilter/index.ts";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";

const skip = whyNoNamespaces("nft") ?? false;
if (skip === false) enterPrivateNetwork();

type Rules = Record<string, readonly NftRule[]>;

const nft = (input: string): string =>
  execFileSync("nft", ["-f", "-"], { input, encoding: "utf8" });
const name = "metallb-ts-test";

function tablesOf(family: Family): Record<string, [TableLayout, Rules]> {
  const prefix = family === 4 ? "192.0.2.0/24" : "2001:db8::/64";
  const address = parseAddress(family === 4 ? "192.0.2.1" : "2001:db8::1")!;
  const kind = { isLasting: true, hasIpvs: true };
  const path = { first: "n2", next: address, others: 1 };
  const setup = { family, ...kind, path, isLoose: true, interfaces: ["eth0"], isBalancing: true };
  const neighbor = neighborRules(
    "n2",
    { address, following: 1 },
    { family, isProved: true, isAbsent: true },
  );
  const blocks = [address, undefined].map((node, block) => ({
    block,
    address: node,
    isAlive: true,
  }));
  const network = { number: 7, interface: "eth1", prefixes: [parsePrefix(prefix)!] };
  return {
    forwarding: [
      forwardingTable({ family, name }, kind),
      {
        ...forwardingRules(setup),
        ...roundLimitRules(setup),
        ...replyRules(setup, blocks),
        ...neighbor,
        ...neighborRules("n3", undefined, { family, isProved: false, isAbsent: false }),
        probe: [],
      },
    ],
    ping: [pingTable({ family, name }), pingRules(family, [address])],
    gateways: [gatewayTable(family, name), gatewayRules(family, [network])],
    detours: [detourTable(family, name), detourRules(family, [2])],
  };
}

async function write(context: TestContext, layout: TableLayout, rules: Rules) {
  const table = new KeptTable(layout);
  const wanted = new WantedTable(layout);
  context.after(async () => {
    await table.set(undefined);
    await eventually(() => assert.equal(hasNftTable(layout), false));
  });
  wanted.setRules(rules);
  if ("lease" in layout.sets) wanted.setTimed("lease", timedKeys("lease", layout.family), 180_000);
  await table.set(wanted);
  assert.equal(table.failure, undefined);
  return { table, wanted };
}

/** Counts a datagram to loopback behind all rules of each chain with a hook. Returns the number of chains that it passes. */
function chainsPassed({ family, chains }: TableLayout): number {
  const table = `${family === 4 ? "ip" : "ip6"} ${name}`;
  const counters = Object.keys(chains).map((chain) => `add rule ${table} ${chain} counter`);
  nft(counters.join("\n"));
  execFileSync("bash", ["-c", `echo > /dev/udp/${family === 4 ? "127.0.0.1" : "::1"}/9`]);
  return nft(`list table ${table}`).match(/counter packets [1-9]/g)?.length ?? 0;
}

describe("a table of nftables", { skip, timeout: 60_000 }, () => {
  for (const family of [4, 6] as const) {
    for (const [purpose, [own, rules]] of Object.entries(tablesOf(family))) {
      it(`FWD-10: that of ${purpose} for IPv${family} loads from a saved ruleset, and then lets no packet reach its rules`, async (context) => {
        // An `nft` that does not know owners saves the table of detours without one.
        const layout = { ...own, isLasting: true, replaces: true };
        const { table } = await write(context, layout, rules);
        const saved = nft(`list table ${family === 4 ? "ip" : "ip6"} ${name}`);
        assert.deepEqual([table.isLost, hasOriginalNftTable(layout)], [false, true]);
        assert.ok(chainsPassed(layout) > 0);
        for (const before of ["", `delete table ${family === 4 ? "ip" : "ip6"} ${name}`]) {
          nft(`${before}\n${saved}`);
          assert.deepEqual([table.isLost, hasOriginalNftTable(layout)], [true, false]);
        }
        assert.equal(chainsPassed(layout), 0);
      });
    }
  }

  const layout = pingTable({ family: 4, name });

  it("FWD-11: is written outside of the event loop, and changes made meanwhile share one transaction", async (context) => {
    const table = new KeptTable(layout);
    const wanted = new WantedTable(layout);
    context.after(() => table.set(undefined));
    const first = table.set(wanted);
    assert.equal(hasNftTable(layout), false);
    const later = [1, 2, 3].map((last) => {
      wanted.setElement("addresses", { key: Uint8Array.of(192, 0, 2, last) });
      return table.set(wanted);
    });
    assert.equal(new Set([first, ...later]).size, 2);
    await later[0];
    assert.match(nft(`list set ip ${name} addresses`), /192.0.2.1, 192.0.2.2,\s+192.0.2.3/);
  });

  it("ML-205: needs no look after own renewals, unless another program has written before, between or after them", async (context) => {
    const lease = { keys: [Uint8Array.of(1)], durationMs: 60_000, renewalMs: 0, checkMs: 0 };
    const wanted = new WantedTable(layout, lease);
    const connection = new NftConnection(layout);
    context.after(() => {
      connection.close();
      nft(`delete table ip ${name}`);
    });
    let nowMs = performance.now();
    context.mock.method(performance, "now", () => (nowMs += 1000));
    await connection.transact(wanted.takeMessages());
    const writes = {
      r: () => (wanted.renewLease(), connection.renew(wanted.takeMessages())),
      o: () => nft("add table ip other; delete table ip other"),
    };
    const needingLook = [];
    for (const history of ["r", "rr", "or", "r", "ro", "ror", "", "o"]) {
      connection.hasRulesetChanged();
      for (const step of history.split("")) await writes[step as "r" | "o"]();
      if (connection.hasRulesetChanged()) needingLook.push(history);
    }
    assert.deepEqual(needingLook, ["or", "ro", "ror", "o"]);
  });

  it("FWD-11: has one jump for all ports with the same pods, and none after the last", async (context) => {
    const kind = { isLasting: true, hasIpvs: false };
    const { table, wanted } = await write(context, forwardingTable({ family: 4, name }, kind), {});
    const ports = new BalancedPorts(wanted, "n1");
    const first = {
      family: 4,
      kind: "first",
      weights: new Map([["n1", 1]]),
      hasAffinity: false,
    } as const;
    const shared = {
      ip: parseAddress("192.0.2.1")!,
      protocol: "TCP",
      first,
      second: undefined,
    } as const;
    const jumps = async () => {
      await table.set(wanted);
      return nft(`list table ip ${name}`).match(/jump first-/g)?.length ?? 0;
    };
    for (const port of [1, 2, 3])
      ports.set(`s${port}`, [{ ...shared, port, isWithoutPod: port === 3, isSole: true }]);
    const counts = [await jumps()];
    for (const port of [3, 2, 1]) {
      ports.set(`s${port}`, []);
      counts.push(await jumps());
    }
    assert.deepEqual([counts, table.failure], [[2, 1, 1, 0], undefined]);
  });

  it("FWD-11: fails once if the kernel refuses a transaction with thousands of errors", async (context) => {
    const { table, wanted } = await write(context, layout, {});
    wanted.setRules({ input: Array.from({ length: 5000 }, () => [steps.jump("missing")]) });
    await table.set(wanted);
    assert.match(table.failure?.problem ?? "", /ENOENT/);
  });
});

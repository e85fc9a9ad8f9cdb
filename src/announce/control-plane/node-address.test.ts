import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ethernet } from "../../../test/support/feature-rig.ts";
import { inEachOrder, nearAddresses } from "../../../test/support/near-misses.ts";
import { formatPrefix, parseAddress } from "../../protocols/ip/index.ts";
import type { AddressLifetime, NetworkInterface } from "../../protocols/layer2/index.ts";
import { type AddressCommand, NodeAddress } from "./index.ts";

const [v4, v6] = [parseAddress("192.0.2.20")!, parseAddress("fd00::20")!];
const own = parseAddress("192.0.2.1")!;
const lo = { ...ethernet(1), name: "lo" };
const eth0 = ethernet(2, "192.0.2.1/24", "fe80::1/64");
const eth1 = ethernet(3, "192.0.2.1/24", "fe80::1/64");

const having = (link: NetworkInterface, ip: string, lifetime: AddressLifetime = "deprecated") => ({
  ...link,
  addresses: [...link.addresses, ip],
  lifetimes: { ...link.lifetimes, [ip]: lifetime },
});

function lines(commands: readonly AddressCommand[]): string[] {
  return commands.flatMap((command) => {
    if (command.kind === "write")
      return `v${command.ip.family} ${command.link.name} ${command.lifetimeMs / 1000}`;
    if (command.kind === "renew-after") return [];
    if (command.kind === "send") return `${command.frames.length} frames on ${command.link.name}`;
    return `routes ${command.routes.map(({ prefix, med }) => `${formatPrefix(prefix)} ${med}`).join()}`;
  });
}

/** The last interface is the node's. */
const sees = (address: NodeAddress, ...interfaces: NetworkInterface[]): string[] =>
  lines(address.setInterfaces(interfaces, { link: interfaces.at(-1)!, own, neighbors: [own] }));

function placed(addresses = [v4, v6], link = eth0): NodeAddress {
  const address = new NodeAddress(addresses, false);
  assert.deepEqual(sees(address, lo, link), []);
  return address;
}

function owned(ip = v4): NodeAddress {
  const address = placed([ip]);
  address.setTerm(1);
  return address;
}

describe("the address on its node", () => {
  it("CP-14: is renewed by the owner, removed by a former one, and left on lo at the stop", () => {
    const address = placed();
    for (const term of [0, 7]) {
      assert.deepEqual(lines(address.setTerm(term)).slice(0, -1), ["v4 eth0 60", "v6 lo 60"]);
      assert.deepEqual(address.renew()[0], { kind: "renew-after", ms: 10_000 });
      assert.deepEqual(lines(address.setTerm(undefined)), ["v4 eth0 0", "v6 lo 0", "routes "]);
      assert.deepEqual([lines(address.renew()), address.stop(600_000)], [[], []]);
    }
    sees(address, lo, having(eth0, "192.0.2.20"));
    assert.deepEqual(lines(address.renew()), ["v4 eth0 0"]);
    address.setTerm(8);
    assert.deepEqual(lines(address.stop(60_000)), ["v4 lo 60", "v4 eth0 0", "v6 lo 60"]);
    assert.deepEqual(lines(address.stop(600_000)).slice(2), ["v6 eth0 600", "v6 lo 0"]);
    assert.deepEqual(lines(owned(v6).stop(600_000)), ["v6 lo 600"]);
  });

  it("CP-14: comes back if either family is removed, and similar addresses do not stand for it", () => {
    const near = [...nearAddresses("192.0.2.20"), ...nearAddresses("fd00::20")];
    const [nearLo, nearEth] = [lo, eth0].map((link) =>
      near.reduce((sum, ip) => having(sum, ip), link),
    ) as [typeof lo, typeof lo];
    const [withV6, withV4] = [having(nearLo, "fd00::20"), having(nearEth, "192.0.2.20")];
    const results = [
      [nearLo, nearEth],
      [nearLo, withV4],
      [withV6, nearEth],
      [withV6, withV4],
    ].map((interfaces) => {
      const address = placed();
      address.setTerm(1);
      return [sees(address, ...interfaces).length, address.isOnNode];
    });
    assert.deepEqual(results, [
      [2, false],
      [2, true],
      [2, true],
      [0, true],
    ]);
  });

  it("CP-14: is never the first address of the interface, nor its only one", () => {
    const address = owned();
    const first = { ...having(eth0, "192.0.2.20"), addresses: ["192.0.2.20", ...eth0.addresses] };
    assert.deepEqual(sees(address, lo, first), ["v4 lo 60", "v4 eth0 0"]);
    assert.deepEqual(sees(address, having(lo, "192.0.2.20"), eth0), ["v4 eth0 60", "v4 lo 0"]);
    const alone = having(ethernet(2), "192.0.2.20");
    assert.deepEqual(lines(address.setInterfaces([lo, alone], undefined)), ["v4 eth0 0"]);
    assert.deepEqual([address.announce(), address.problem([])?.code], [[], "link-down"]);
    assert.deepEqual(sees(owned(v6), lo, having(eth0, "fd00::20")), ["v6 lo 60", "v6 eth0 0"]);
  });

  it("CP-14: follows the node's address to another interface, but only on the owner", () => {
    assert.deepEqual(sees(placed(), lo, having(eth0, "192.0.2.20"), eth1), []);
    assert.deepEqual(sees(owned(), lo, having(eth0, "192.0.2.20"), eth1), [
      "v4 eth1 60",
      "v4 eth0 0",
    ]);
  });

  it("CP-14: leaves a node whose cable is out only if another interface is in its subnet", () => {
    const dead = { ...having(eth0, "192.0.2.20"), operState: "down" };
    assert.deepEqual(sees(owned(), lo, ethernet(3, "198.51.100.1/24"), dead), []);
    assert.deepEqual(sees(owned(), lo, ethernet(3, "192.0.2.2/24"), dead), ["v4 eth0 0"]);
  });

  it("CP-19: another program's address is neither renewed nor removed", () => {
    const address = owned();
    const commands = [
      sees(address, lo, having(eth0, "192.0.2.20", "deprecated-permanent")),
      lines(address.renew()),
      lines(address.stop(60_000)),
      lines(address.setTerm(undefined)),
    ];
    assert.deepEqual([commands.flat(), address.isOnNode], [["routes "], false]);
  });

  it("CP-22: a former owner keeps it for a short time only, without a route, and not beyond its pod", () => {
    const address = owned();
    assert.deepEqual(lines(address.keep()), ["v4 eth0 5", "routes "]);
    assert.deepEqual(address.renew()[0], { kind: "renew-after", ms: 1000 });
    assert.deepEqual(lines(address.stop(60_000)), ["v4 eth0 0"]);
  });

  it("CP-14: both families are announced", () => {
    assert.deepEqual(lines(placed().announce()), ["3 frames on eth0"]);
  });

  it("CP-11: a refused write is a problem until the next one, and so is a link without carrier", () => {
    const address = placed();
    const write = { kind: "write", ip: v4, link: eth0, lifetimeMs: 0 } as const;
    const problems = ["EPERM", "EADDRNOTAVAIL"].map((code) => {
      address.renew();
      address.refused(write, { code, message: "no" });
      return address.problem([])?.message;
    });
    assert.deepEqual(problems, ["cannot set 192.0.2.20 on eth0: no", undefined]);
    assert.equal(
      placed([v4], { ...eth0, operState: "down" }).problem([])?.message,
      "the interface is down",
    );
  });

  it("CP-15: with BGP it is on lo, has a lower MED in each term, and needs one session of all", async () => {
    const address = new NodeAddress([v4, v6], true);
    const links = [eth0, { ...eth1, name: "lo2" }, { ...ethernet(1), name: "lo" }];
    const commands = await inEachOrder(links, (order) => {
      address.setInterfaces(order, { link: eth0, own, neighbors: [own] });
      return lines([...address.setTerm(3), ...address.announce()]);
    });
    const routes = "routes 192.0.2.20/32 999999997,fd00::20/128 999999997";
    assert.deepEqual(commands, ["v4 lo 60", "v6 lo 60", routes]);
    const session = (isEstablished: boolean, lastError?: string) => ({
      isEstablished,
      status: () => ({ lastError }),
    });
    const down = [session(false, "refused"), session(false)];
    const problem = await inEachOrder([...down, session(true)], (all) => address.problem(all));
    assert.deepEqual(
      [problem, address.problem(down)?.message, address.problem(down.slice(1))?.message],
      [undefined, "no BGP session is up: refused", "no BGP session is up: connecting"],
    );
  });
});

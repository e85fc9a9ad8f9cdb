import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { describe, it } from "node:test";
import { CabledHosts, Lan, LineProgram, ownHost, TestNetwork, whyNoNamespaces } from "./index.ts";

describe("a test network", { skip: whyNoNamespaces("setpriv") ?? false }, () => {
  it("carries both families at once, through bridges and routers", async (t) => {
    const network = await new TestNetwork().add({
      hosts: {
        router: { sysctls: { "ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1 } },
        far: { routes: ["default via 10.2.0.1", "default via fd00:2::1"] },
        [ownHost]: { routes: ["10.2.0.0/24 via 10.1.0.1", "fd00:2::/64 via fd00:1::1"] },
      },
      bridges: [{ host: "router", name: "br0", addresses: ["10.1.0.1/24", "fd00:1::1/64"] }],
      links: [
        [
          { host: "router", name: "p0", bridge: "br0" },
          { host: ownHost, name: "eth0", addresses: ["10.1.0.2/24", "fd00:1::2/64"] },
        ],
        [
          { host: "router", name: "eth1", addresses: ["10.2.0.1/24", "fd00:2::1/64"] },
          { host: "far", name: "eth0", addresses: ["10.2.0.2/24", "fd00:2::2/64"] },
        ],
      ],
    });
    t.after(() => network.remove());
    assert.match(network.ip("far", "-6 addr show dev eth0 scope link -tentative"), /fe80:/);
    for (const address of ["10.2.0.2", "fd00:2::2"]) {
      // Only the far host's kernel can refuse the connection.
      await assert.rejects(fetch(`http://${address.replace(/.*:.*/, "[$&]")}`), (error: Error) => {
        return (error.cause as NodeJS.ErrnoException).code === "ECONNREFUSED";
      });
    }
  });

  it("waits for addresses that the kernel still checks", async (t) => {
    const network = await new TestNetwork().add({
      hosts: { a: { sysctls: { "ipv6/conf/eth0/dad_transmits": 1 } } },
      links: [
        [
          { host: "a", name: "eth0" },
          { host: "b", name: "eth0" },
        ],
      ],
    });
    t.after(() => network.remove());
    assert.match(network.ip("a", "-6 addr show dev eth0 scope link -tentative"), /fe80:/);
  });

  it("can be built again as soon as it is removed", async () => {
    for (const _ of [1, 2]) (await Lan.create(["n1", "client"])).remove();
    assert.deepEqual(readdirSync("/run/netns"), []);
    assert.doesNotMatch(execFileSync("ip", ["link"], { encoding: "utf8" }), /mgmt/);
  });

  it("shares no name with that of another process, and leaves none when that is killed", async (t) => {
    const wire = await CabledHosts.create();
    t.after(() => wire.remove());
    const before = readdirSync("/run/netns");
    const code = `const { Lan } = await import("${import.meta.resolve("./lan.ts")}");
      await Lan.create(["node", "client"]); console.log("built"); process.stdin.resume();`;
    const other = new LineProgram([process.execPath, "--input-type=module", "-e", code]);
    await other.line((line) => line === "built");
    assert.deepEqual(readdirSync("/run/netns"), before);
    await other.stop("SIGKILL");
    assert.deepEqual(readdirSync("/run/netns"), before);
  });

  it("says why the kernel refuses a plan", async (t) => {
    const network = new TestNetwork();
    t.after(() => network.remove());
    const plan = { hosts: { a: { routes: ["default via 10.9.9.9"] } } };
    await assert.rejects(network.add(plan), /the network cannot be built: .*(gateway|unreachable)/);
  });
});

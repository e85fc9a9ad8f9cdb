/** GoBGP. Without FRR's zebra it keeps its routes to itself. */
import assert from "node:assert/strict";
import { noRoute, Router, type RouterRoute } from "./router.ts";

const file = "/run/gobgpd.conf";

export class Gobgp extends Router {
  protected readonly bgpDaemon = "gobgpd";
  readonly forwards = false;

  async startBgp(configuration: string): Promise<void> {
    this.host.write(file, configuration);
    const options = ["--pprof-disable", "--api-hosts", "127.0.0.1:50051"];
    await this.host.startDaemon("gobgpd", ["gobgpd", "-t", "toml", "-f", file, ...options]);
    await this.expectListener();
    // It adds its neighbours one by one, and refuses each while that is idle. One that was up may be idle again.
    await this.expect(async () => {
      const table = await this.show("neighbor");
      assert.equal(
        table.match(/^\S+ +\d+ /gm)?.length,
        configuration.match(/\[\[neighbors\]\]/g)?.length,
      );
      assert.doesNotMatch(table, / never +Idle/);
    });
  }

  /** What a command of an operator prints. */
  show(command: string): Promise<string> {
    return this.host.run(["gobgp", ...command.split(" ")], noRoute);
  }

  async route(prefix: string): Promise<RouterRoute | undefined> {
    const text = await this.show(`global rib -a ipv${prefix.includes(":") ? 6 : 4} ${prefix}`);
    const nextHops = [...text.matchAll(/\/\d+ +(\S+)/g)].map(([, hop = ""]) => hop);
    return nextHops.length === 0 ? undefined : { nextHops, isUsed: text.includes("*>"), text };
  }

  protected async established(): Promise<readonly string[]> {
    return [...(await this.show("neighbor")).matchAll(/^(\S+) .* Establ /gm)].map(
      ([, address = ""]) => address,
    );
  }
}

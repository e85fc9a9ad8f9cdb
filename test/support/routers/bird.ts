/** BIRD 2. Its routes are in the kernel too if its configuration says so. */
import assert from "node:assert/strict";
import { noRoute, Router, type RouterRoute } from "./router.ts";

const [file, control] = ["/run/bird.conf", "/run/bird.ctl"];

export class Bird extends Router {
  protected readonly bgpDaemon = "bird";
  readonly forwards = true;

  async startBgp(configuration: string): Promise<void> {
    this.host.write(file, configuration);
    // With -R it takes over the routes that it left in the kernel.
    const recovery = configuration.includes("graceful restart") ? ["-R"] : [];
    await this.host.startDaemon("bird", ["bird", "-f", ...recovery, "-c", file, "-s", control]);
    // A protocol is idle until BIRD has found the interface of its neighbour.
    await this.expect(async () => assert.doesNotMatch(await this.show("show protocols"), / Idle/));
    await this.expectListener();
    if (configuration.includes("protocol bfd")) this.prioritize("bird");
  }

  /** What a command of an operator prints. */
  show(command: string): Promise<string> {
    return this.host.run(["birdc", "-s", control, ...command.split(" ")], noRoute);
  }

  async reconfigure(configuration: string): Promise<void> {
    this.host.write(file, configuration);
    assert.match(await this.show("configure"), /Reconfigur/);
  }

  async route(prefix: string): Promise<RouterRoute | undefined> {
    const text = await this.show(`show route ${prefix} all`);
    const nextHops = [...text.matchAll(/BGP\.next_hop: (\S+)/g)].map(([, hop = ""]) => hop);
    if (nextHops.length === 0) return undefined;
    return { nextHops, isUsed: text.includes(" unicast ["), text };
  }

  protected async established(): Promise<readonly string[]> {
    const text = await this.show("show protocols all");
    return [...text.matchAll(/Established\s+Neighbor address: ([^\s%]+)/g)].map(
      ([, address = ""]) => address,
    );
  }

  protected override async bfdUp(): Promise<readonly string[]> {
    // Without a protocol for BFD the command fails.
    if (!this.host.read(file).includes("protocol bfd")) return [];
    const text = await this.show("show bfd sessions");
    return [...text.matchAll(/^(\S+) +\S+ +Up /gm)].map(([, address = ""]) => address);
  }
}

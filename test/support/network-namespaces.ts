/** Two network namespaces that are connected by a cable, for tests and benchmarks with real frames. */

import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { whoHas } from "./who-has.ts";

export { whyNoNamespaces } from "./private-network.ts";

export type End = "node" | "client";

/**
 * Both ends have an interface `eth0`. The client has 10.99.0.1/24 and fd00:99::1/64, the node only a link-local
 * address. Duplicate address detection is off, so that these can be used at once.
 */
export class CabledNamespaces {
  readonly #names: Record<End, string>;

  /** `prefix` distinguishes tests that run at the same time. */
  constructor(prefix: string) {
    removeLeftovers(prefix);
    const unique = `${prefix}-${process.pid}`;
    this.#names = { node: `${unique}-n`, client: `${unique}-c` };
    for (const name of Object.values(this.#names)) {
      execFileSync("ip", ["netns", "add", name]);
      execFileSync("ip", ["-n", name, "link", "set", "lo", "up"]);
    }
    for (const end of ["node", "client"] as const) {
      this.configure(end, "ipv6/conf/default/dad_transmits", "0");
    }
    this.plug();
  }

  /** The command line that runs a command at one end. */
  at(end: End, command: readonly string[]): string[] {
    return ["ip", "netns", "exec", this.#names[end], ...command];
  }

  /** Runs `ip` at one end. */
  ip(end: End, command: string): string {
    const args = ["-n", this.#names[end], ...command.split(" ")];
    return execFileSync("ip", args, { encoding: "utf8" });
  }

  /** Runs several lines of `ip` at one end. */
  batch(end: End, lines: string): void {
    execFileSync("ip", ["-n", this.#names[end], "-batch", "-"], { input: lines });
  }

  /** Runs a command at one end, and returns its output and status. Its standard error is that of the test. */
  run(end: End, command: readonly string[]): { status: number | null; stdout: string } {
    const [program = "", ...rest] = this.at(end, command);
    const stdio = ["ignore", "pipe", "inherit"] as const;
    const { status, stdout } = spawnSync(program, rest, { encoding: "utf8", stdio: [...stdio] });
    return { status, stdout };
  }

  /**
   * Returns those of the addresses for which any machine answers the client. It asks for all at once, as silence takes
   * some 2 s.
   */
  async answered(addresses: readonly string[]): Promise<string[]> {
    const answers = await whoHas(this.at("client", []), addresses, "first");
    return addresses.filter((_, index) => answers[index]!.length > 0);
  }

  /** Writes a network setting of one end. `name` is the path below /proc/sys/net. */
  configure(end: End, name: string, value: string): void {
    const { status } = this.run(end, ["sh", "-c", `echo ${value} > /proc/sys/net/${name}`]);
    if (status !== 0) throw new Error(`net/${name} cannot be set`);
  }

  mac(end: End, name = "eth0"): string {
    const links = JSON.parse(this.ip(end, `-json link show ${name}`)) as { address: string }[];
    return links[0]?.address ?? "";
  }

  /** Connects the ends by a cable. */
  plug(): void {
    const { node, client } = this.#names;
    const peer = ["type", "veth", "peer", "name", "eth0", "netns", client];
    execFileSync("ip", ["-n", node, "link", "add", "eth0", ...peer]);
    this.ip("node", "link set eth0 up");
    this.ip("client", "addr add 10.99.0.1/24 dev eth0");
    this.ip("client", "addr add fd00:99::1/64 dev eth0 nodad");
    this.ip("client", "link set eth0 up");
    for (const end of ["node", "client"] as const) this.#awaitLinkLocal(end);
  }

  /** The kernel adds the address when it has noticed the carrier, which can take a second. */
  #awaitLinkLocal(end: End): void {
    const deadline = Date.now() + 20_000;
    while (!this.ip(end, "-6 addr show dev eth0 scope link -tentative").includes("fe80")) {
      if (Date.now() > deadline) throw new Error(`eth0 of the ${end} has no link-local address`);
    }
  }

  /** Removes the cable with the interfaces of both ends. */
  unplug(): void {
    this.ip("node", "link del eth0");
  }

  remove(): void {
    for (const name of Object.values(this.#names)) spawnSync("ip", ["netns", "del", name]);
  }
}

/** Removes the namespaces of earlier runs that were killed, which are those whose process does not exist any more. */
function removeLeftovers(prefix: string): void {
  const list = execFileSync("ip", ["netns", "list"], { encoding: "utf8" });
  for (const [name, pid] of list.matchAll(new RegExp(`^${prefix}-(\\d+)-[nc]`, "gm"))) {
    if (!existsSync(`/proc/${pid}`)) spawnSync("ip", ["netns", "del", name]);
  }
}

/** A network of namespaces for a test. No other process sees it, and it ends with this one, even if that is killed. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { buildNetwork, interfacesReady, removeNetwork } from "../../sandbox/lab/network.ts";
import { hostsOf, type NetworkPlan, ownHost } from "../../sandbox/lab/network-plan.ts";
import { eventually } from "./eventually.ts";
import { enterNetwork, enterPrivateNetwork, keepNamespacesPrivate } from "./private-network.ts";
import { whoHas } from "./who-has.ts";

let networks = 0;

/** The host `ownHost` is this process, which a plan that names it moves into a private network. */
export class TestNetwork {
  readonly #prefix = `net${++networks}-`;
  readonly #plans: NetworkPlan[] = [];

  /** Builds the plan, or adds it to what is there. Resolves when its links carry traffic. */
  async add(plan: NetworkPlan): Promise<this> {
    keepNamespacesPrivate();
    if (hostsOf(plan).includes(ownHost)) enterPrivateNetwork();
    this.#plans.push(plan);
    await buildNetwork(plan, { prefix: this.#prefix });
    return this;
  }

  /** Waits until interfaces carry traffic again, after a test has set them up. */
  ready(host: string, ...names: string[]): Promise<void> {
    const interfaces = names.map((name) => ({ host, name }));
    return interfacesReady(interfaces, { prefix: this.#prefix });
  }

  /** Moves this process onto a host, whose loopback it then reaches. For networks without `ownHost`. */
  enter(host: string): void {
    enterNetwork(`/run/netns/${this.namespace(host)}`);
  }

  /** The name of a host's namespace, for `ip`. */
  namespace(host: string): string {
    return this.#prefix + host;
  }

  /** The command line that runs a command on a host, with mounts of its own and the host's /sys. */
  on(host: string, command: readonly string[] = []): string[] {
    return host === ownHost
      ? [...command]
      : ["ip", "netns", "exec", this.namespace(host), ...command];
  }

  /** Runs a command on a host, and returns its output and status. Its standard error is that of the test. */
  run(host: string, command: readonly string[]): { status: number | null; stdout: string } {
    const [program = "", ...words] = this.on(host, command);
    const stdio = ["ignore", "pipe", "inherit"] as const;
    const { status, stdout } = spawnSync(program, words, { encoding: "utf8", stdio: [...stdio] });
    return { status, stdout };
  }

  /** Runs `ip` on a host, and returns its output. Several lines run as one batch. Throws if one fails. */
  ip(host: string, ...lines: string[]): string {
    const input = lines.join("\n");
    const words = input.includes("\n") ? ["-batch", "-"] : input.split(" ");
    return execFileSync("ip", [...this.#place(host), ...words], {
      encoding: "utf8",
      stdio: "pipe",
      ...(input.includes("\n") && { input }),
    });
  }

  /** `name` is the path below /proc/sys/net. */
  sysctl(host: string, name: string, value: string | number): void {
    const { status } = this.run(host, ["sh", "-c", `echo ${value} > /proc/sys/net/${name}`]);
    if (status !== 0) throw new Error(`net/${name} of ${host} cannot be set`);
  }

  mac(host: string, name = "eth0"): string {
    return this.link(host, name).mac;
  }

  link(host: string, name: string): { index: number; name: string; mac: string } {
    const [{ ifindex, address }] = JSON.parse(this.ip(host, `-json link show dev ${name}`));
    return { index: ifindex, name, mac: address };
  }

  /** The MAC addresses that answer a host's request for `address` on its eth0. It takes some 2 s. */
  async whoHas(asker: string, address: string): Promise<string[]> {
    const [macs = []] = await this.whoHasEach(asker, [address]);
    return macs;
  }

  /** The same for many addresses, in the same time. */
  whoHasEach(asker: string, addresses: readonly string[]): Promise<string[][]> {
    return whoHas(this.on(asker), addresses);
  }

  /** Waits until only the eth0 of `owner` answers for the address, or nothing does if there is no owner. */
  async expectOwner(address: string, owner: string | undefined, asker = "client"): Promise<void> {
    const expected = owner === undefined ? [] : [this.mac(owner)];
    await eventually(async () => assert.deepEqual(await this.whoHas(asker, address), expected));
  }

  /** Sends a datagram to the address, for which the host's kernel must resolve it. */
  sendTo(host: string, address: string): void {
    this.run(host, ["bash", "-c", `echo > /dev/udp/${address}/9`]);
  }

  /** Waits until the neighbour table of a host has this MAC address for the address, and this state if one is given. */
  async expectNeighbour(host: string, address: string, mac: string, state = ""): Promise<void> {
    const entry = new RegExp(`lladdr ${mac} ${state}`);
    await eventually(() => assert.match(this.ip(host, `neigh show ${address} dev eth0`), entry));
  }

  remove(): void {
    removeNetwork(this.#plans.splice(0), this.#prefix);
  }

  #place(host: string): string[] {
    return host === ownHost ? [] : ["-n", this.namespace(host)];
  }
}

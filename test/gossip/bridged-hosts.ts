/** Hosts on a bridge that can lose packets. The bridge is in the network of this process, which is on the LAN too. */
import { execFileSync } from "node:child_process";
import { type LinkPlan, ownHost, TestNetwork } from "../support/index.ts";

let bridges = 0;

export class BridgedHosts extends TestNetwork {
  readonly #net = bridges++;
  readonly #bridge = `br${this.#net}`;
  readonly #family: 4 | 6;

  private constructor(family: 4 | 6) {
    super();
    this.#family = family;
  }

  /** The hosts have the addresses of the indices 1, 2 and so on. */
  static async create(names: readonly string[], family: 4 | 6 = 4): Promise<BridgedHosts> {
    const hosts = new BridgedHosts(family);
    const bridge = hosts.#bridge;
    await hosts.add({
      bridges: [{ host: ownHost, name: bridge, addresses: [hosts.#withLength(0)] }],
      links: names.map((name, at) => hosts.#cable(name, at + 1)),
    });
    nft(`add table bridge ${bridge}
      add chain bridge ${bridge} forward { type filter hook forward priority 0 ; }`);
    return hosts;
  }

  /** Connects a further host, with the address of this index. */
  async connect(name: string, index: number): Promise<void> {
    await this.add({ links: [this.#cable(name, index)] });
  }

  #cable(host: string, index: number): LinkPlan {
    return [
      { host: ownHost, name: this.port(host), bridge: this.#bridge },
      { host, name: "eth0", addresses: [this.#withLength(index)] },
    ];
  }

  /** 0 is this process. */
  address(index: number): string {
    const net = 77 + this.#net;
    return this.#family === 4 ? `10.${net}.0.${index + 1}` : `fd00:${net}::${index + 1}`;
  }

  #withLength(index: number): string {
    return `${this.address(index)}/${this.#family === 4 ? 24 : 64}`;
  }

  /** The interface of the bridge to a host. */
  port(name: string): string {
    return `v${this.#net}-${name}`;
  }

  /** Gives a host another address. */
  move(name: string, index: number): void {
    const options = this.#family === 6 ? " nodad" : "";
    this.ip(
      name,
      "addr flush dev eth0 scope global",
      `addr add ${this.#withLength(index)} dev eth0${options}`,
    );
  }

  /** From now on this percentage of all packets on the bridge is lost. */
  lose(percent: number): void {
    this.#rules(percent === 0 ? [] : [dropRule(percent)]);
  }

  /** Only datagrams are lost, because with much loss the kernel would repeat TCP segments for a long time. */
  loseDatagrams(percent: number): void {
    this.#rules([`ip protocol udp ${dropRule(percent)}`]);
  }

  /** These hosts and the others cannot reach each other. */
  part(names: readonly string[]): void {
    const set = `{ ${names.map((name) => this.port(name)).join(", ")} }`;
    this.#rules([`iifname ${set} oifname != ${set} drop`, `iifname != ${set} oifname ${set} drop`]);
  }

  /** These two hosts cannot reach each other. */
  cut(a: string, b: string): void {
    const [one, other] = [this.port(a), this.port(b)];
    this.#rules([`iifname ${one} oifname ${other} drop`, `iifname ${other} oifname ${one} drop`]);
  }

  /** Blocks UDP to and from this host, but not TCP. */
  cutUdp(name: string): void {
    const port = this.port(name);
    this.#rules([`iifname ${port} ip protocol udp drop`, `oifname ${port} ip protocol udp drop`]);
  }

  heal(): void {
    this.#rules([]);
  }

  override remove(): void {
    super.remove();
    nft(`delete table bridge ${this.#bridge}`);
  }

  #rules(rules: readonly string[]): void {
    const chain = `bridge ${this.#bridge} forward`;
    // A chain sees the packets of every bridge in this network, so also those of other rings.
    const all = [`iifname != "${this.port("*")}" accept`, ...rules];
    nft([`flush chain ${chain}`, ...all.map((rule) => `add rule ${chain} ${rule}`)].join("\n"));
  }
}

/** `<=`, because nft refuses a bound above the largest number, which `<` would need for 100 %. */
function dropRule(percent: number): string {
  return `numgen random mod 10000 <= ${Math.ceil(percent * 100) - 1} drop`;
}

function nft(lines: string): void {
  execFileSync("nft", ["-f", "-"], { input: lines, stdio: ["pipe", "ignore", "inherit"] });
}

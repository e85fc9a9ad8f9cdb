/**
 * A LAN of nodes and a client in a sealed world: one switch for the LAN, or a cable between the client and one node, and
 * a switch for the way to the API server, whose host is the world itself.
 *
 *   node1, node2, ...  eth0 192.168.1.11.., mgmt 169.254.231.11..
 *   client             eth0 192.168.1.200
 */
import { execFileSync } from "node:child_process";
import { buildNetwork, removeNetwork } from "../../sandbox/lab/network.ts";
import {
  type PlannedInterface,
  type LinkPlan,
  type NetworkPlan,
  ownHost,
} from "../../sandbox/lab/network-plan.ts";

export const apiServerAddress = "169.254.231.1";
const client = "client";
const clientHost = { name: client, address: "192.168.1.200", mac: "02:00:00:00:02:01" };

export interface LanNode {
  readonly name: string;
  /** The address on the LAN, which gossip uses. */
  readonly address: string;
  readonly mac: string;
}

export type Cable = "lan" | "mgmt";

/** The network of the API server. Nodes are connected later. */
export function layManagement(): Promise<void> {
  const bridge = { host: ownHost, name: "mgmt", addresses: [`${apiServerAddress}/24`] };
  return buildNetwork({ bridges: [bridge] });
}

export class BenchLan {
  readonly nodes: readonly LanNode[];
  readonly #plan: NetworkPlan;

  private constructor(nodes: readonly LanNode[], plan: NetworkPlan) {
    this.nodes = nodes;
    this.#plan = plan;
  }

  /**
   * With `cable` there is only one node, without a switch in between. A switch takes half of the time of a request to a
   * kernel.
   */
  static async create(count: number, joined: "switch" | "cable" = "switch"): Promise<BenchLan> {
    const nodes = Array.from({ length: count }, (_, index) => ({
      name: `node${index + 1}`,
      address: `192.168.1.${11 + index}`,
      mac: `02:00:00:00:01:${(index + 1).toString(16).padStart(2, "0")}`,
    }));
    const management = nodes.map(({ name }, index) =>
      toSwitch("mgmt", { host: name, name: "mgmt", addresses: [`169.254.231.${11 + index}/24`] }),
    );
    const ends = [clientHost, ...nodes].map(({ name, mac, address }) => {
      return { host: name, name: "eth0", mac, addresses: [`${address}/24`] };
    });
    const plan: NetworkPlan =
      joined === "cable"
        ? { links: [[ends[0]!, ends[1]!], ...management] }
        : {
            bridges: [{ host: ownHost, name: "lan" }],
            links: [...ends.map((end) => toSwitch("lan", end)), ...management],
          };
    await buildNetwork(plan);
    return new BenchLan(nodes, plan);
  }

  node(name: string): LanNode {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new Error(`no node ${name}`);
    return found;
  }

  nodeOf(mac: string): LanNode | undefined {
    return this.nodes.find((node) => node.mac === mac);
  }

  /** The command line that runs the following command on a host. */
  on(host: string): string[] {
    return ["ip", "netns", "exec", host];
  }

  get client(): string {
    return client;
  }

  /** An address of the node's kernel itself. For IPv6 it is the link-local one. */
  ownAddress(node: string, family: 4 | 6): string {
    const { address, mac } = this.node(node);
    return family === 4 ? address : linkLocalAddress(mac);
  }

  /** Disconnects or connects a node's cables, with one command. */
  setCables(node: string, cables: readonly Cable[], state: "up" | "down"): void {
    ip(cables.map((cable) => `link set ${portOf(node, cable)} ${state}`));
  }

  /** Whether the switch forwards packets between the node and the others. The node's link stays up. */
  setForwarding(node: string, isForwarding: boolean): void {
    ip([`link set ${portOf(node, "lan")} ${isForwarding ? "master lan" : "nomaster"}`]);
  }

  remove(): void {
    removeNetwork([this.#plan]);
  }
}

function toSwitch(cable: Cable, end: PlannedInterface): LinkPlan {
  return [{ host: ownHost, name: portOf(end.host, cable), bridge: cable }, end];
}

/** The switch's end of a cable. */
function portOf(host: string, cable: Cable): string {
  return `${cable === "lan" ? "l" : "m"}-${host}`;
}

/** The link-local address that the kernel creates (RFC 4291 appendix A). */
function linkLocalAddress(mac: string): string {
  const [first = "", second, ...rest] = mac.split(":");
  const flipped = (Number.parseInt(first, 16) ^ 2).toString(16);
  return `fe80::${flipped}${second}:${rest[0]}ff:fe${rest[1]}:${rest[2]}${rest[3]}`;
}

function ip(lines: readonly string[]): void {
  execFileSync("ip", ["-batch", "-"], { input: lines.join("\n"), stdio: "pipe" });
}

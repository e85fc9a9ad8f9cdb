/** Hosts on a switch. Each also has a connection to this process, in which the API server runs. */
import { type LinkPlan, ownHost } from "../../sandbox/lab/network-plan.ts";
import { TestNetwork } from "./test-network.ts";

/** The address of this process in the management network, on its bridge `mgmt`. */
export const managementAddress = "169.254.231.1";

/** Each host has `eth0` and `mgmt`. The host `switch` has the bridge `lan`, with p0, p1, ... in the order of the hosts. */
export class Lan extends TestNetwork {
  readonly #hosts: readonly string[];

  private constructor(hosts: readonly string[]) {
    super();
    this.#hosts = hosts;
  }

  static create(hosts: readonly string[]): Promise<Lan> {
    const lan = new Lan(hosts);
    // The switch creates its links first, so eth0 comes before mgmt on each host.
    const links = hosts.flatMap((host, index): LinkPlan[] => [
      [
        { host: "switch", name: lan.port(host), bridge: "lan" },
        { host, name: "eth0", addresses: [`${lan.address(host)}/24`] },
      ],
      [
        { host: ownHost, name: `m${index}`, bridge: "mgmt" },
        { host, name: "mgmt", addresses: [`${lan.managementAddress(host)}/24`] },
      ],
    ]);
    const bridges = [
      { host: "switch", name: "lan" },
      { host: ownHost, name: "mgmt", addresses: [`${managementAddress}/24`] },
    ];
    return lan.add({ bridges, links });
  }

  address(host: string): string {
    return `192.168.1.${10 + this.#hosts.indexOf(host)}`;
  }

  managementAddress(host: string): string {
    return `169.254.231.${10 + this.#hosts.indexOf(host)}`;
  }

  /** The switch's end of a host's cable. */
  port(host: string): string {
    return `p${this.#hosts.indexOf(host)}`;
  }
}

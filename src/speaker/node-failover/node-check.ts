/**
 * Asks a node whether it lives, apart from its speaker. A kernel that runs answers ARP and NDP whatever its firewall says.
 * Across routers it answers a TCP connection even if no program listens: it refuses.
 */
import type { Socket } from "node:net";
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { AskingInterface } from "../../protocols/layer2/index.ts";
import { defaultRouteOf, routeTo } from "../../platform/linux/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import type { NodeAnswer } from "../../protocols/ring/index.ts";
import { knock } from "../lan/knock.ts";
import { WireSockets } from "../lan/wire-sockets.ts";

/** The wait after each round of requests, as a single lost packet must not decide. An answer mostly takes a millisecond. */
const waitsMs = [20, 30, 50, 100];

export class NodeCheck {
  readonly #sockets: WireSockets;
  /** The checks that are under way. Each takes the address of an answer. */
  readonly #listeners = new Set<(ip: string) => void>();

  constructor(logger: Logger) {
    this.#sockets = new WireSockets({
      logger,
      onSighting: ({ ip, kind }) => {
        if (kind === "answers") for (const listener of this.#listeners) listener(formatAddress(ip));
      },
      onFlood: () => undefined,
    });
  }

  setInterfaces(interfaces: readonly AskingInterface[]): void {
    this.#sockets.setInterfaces(interfaces);
  }

  /** `addresses`: the node's InternalIPs. `ports`: those that the firewalls of nodes let through. */
  async ask(
    addresses: readonly IpAddress[],
    ports: readonly number[],
    asksGateway: boolean,
  ): Promise<NodeAnswer> {
    const hosts = addresses.map(formatAddress);
    const gateways = asksGateway ? addresses.flatMap((ip) => gatewayBeside(ip) ?? []) : [];
    const gatewayHosts = gateways.map(formatAddress);
    const found = { isSilent: true, gatewayAnswers: false };
    const listener = (ip: string): void => {
      if (hosts.includes(ip)) found.isSilent = false;
      if (gatewayHosts.includes(ip)) found.gatewayAnswers = true;
    };
    const connections: Socket[] = [];
    this.#listeners.add(listener);
    for (const [round, waitMs] of waitsMs.entries()) {
      for (const ip of addresses) this.#sockets.ask(ip);
      // A node that lives has answered by then, so the gateway is rarely asked.
      for (const ip of round < 2 ? [] : gateways) this.#sockets.ask(ip);
      // The kubelet logs each connection without a request, so the first round makes none.
      for (const host of round === 0 ? [] : hosts) {
        connections.push(...ports.map((port) => knock(host, port, () => listener(host))));
      }
      await delay(waitMs);
      // Timers run before input is read. On a busy node an answer may be waiting.
      await nextTurn();
      if (!found.isSilent) break;
    }
    this.#listeners.delete(listener);
    for (const connection of connections) connection.destroy();
    return found;
  }

  close(): void {
    this.#sockets.close();
  }
}

/** The default gateway, if it is in one network with the node. Then both are asked over the same link. */
function gatewayBeside(node: IpAddress): IpAddress | undefined {
  try {
    const [near, far] = [routeTo(node), defaultRouteOf(node.family)];
    const isBeside = near?.gateway === undefined && near?.interfaceIndex === far?.interfaceIndex;
    return isBeside ? far?.gateway : undefined;
  } catch {
    // Netlink is not allowed, and memberlist's detector decides.
    return undefined;
  }
}

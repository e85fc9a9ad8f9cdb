/** Runs the connections of port checks on sockets and timers. */
import { randomInt } from "node:crypto";
import type { Family } from "../../protocols/ip/index.ts";
import { type CapturedPacket, CheckSocket, reserveTcpPort } from "../../platform/linux/index.ts";
import {
  type AnnouncedPort,
  CheckConnection,
  type ClientPath,
  type ConnectionOutcome,
  type ConnectionStep,
} from "../../announce/port-checks/index.ts";
import { checkIdOf, decodeCheckPacket, encodeTcpPacket } from "../../protocols/tcp/index.ts";

interface OpenConnection {
  readonly connection: CheckConnection;
  readonly run: (step: ConnectionStep) => void;
  readonly reject: (error: Error) => void;
}

export function newCheckId(): number {
  return randomInt(2 ** 30) * 4;
}

export class PortConnections {
  readonly #sockets = new Map<Family, CheckSocket>();
  /** By the id of the check. */
  readonly #open = new Map<number, OpenConnection>();
  readonly #filters = new Map<CheckSocket, Promise<void>>();

  /** Rejects if this node cannot send, for example while its interface is down. */
  async connect(
    id: number,
    { ip, port }: Pick<AnnouncedPort, "ip" | "port">,
    path: ClientPath,
  ): Promise<ConnectionOutcome> {
    const { source, interfaceIndex, ownerMac } = path;
    const socket = this.#socketOf(ip.family);
    // Each check has another source port. Otherwise the owner's connection tracking would repeat its last decision.
    const reserved = reserveTcpPort(source);
    const ends = { source, sourcePort: reserved.port, destination: ip, destinationPort: port };
    const connection = new CheckConnection(ends, id);
    const { promise, resolve, reject } = Promise.withResolvers<ConnectionOutcome>();
    let timer: NodeJS.Timeout | undefined;
    const run = ({ send = [], timerMs, outcome }: ConnectionStep): void => {
      try {
        for (const segment of send) socket.send(encodeTcpPacket(segment), interfaceIndex, ownerMac);
      } catch (error) {
        reject(error);
      }
      if (outcome !== undefined) resolve(outcome);
      if (timerMs === undefined) return;
      clearTimeout(timer);
      timer = setTimeout(() => run(connection.onTimer()), timerMs);
    };
    try {
      this.#open.set(id, { connection, run, reject });
      await Promise.race([this.#filter(socket), promise]);
      run(connection.onTimer());
      return await promise;
    } finally {
      clearTimeout(timer);
      this.#open.delete(id);
      reserved.release();
    }
  }

  close(): void {
    for (const { reject } of this.#open.values()) reject(new Error("the speaker stops"));
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
  }

  /** The kernel compiles each new filter, so the checks that begin together share one. */
  #filter(socket: CheckSocket): Promise<void> {
    const setting =
      this.#filters.get(socket) ??
      Promise.resolve().then(() => {
        this.#filters.delete(socket);
        socket.setChecks(this.#open.keys());
      });
    this.#filters.set(socket, setting);
    return setting;
  }

  #socketOf(family: Family): CheckSocket {
    const socket =
      this.#sockets.get(family) ?? new CheckSocket(family, (packet) => this.#take(packet));
    this.#sockets.set(family, socket);
    return socket;
  }

  #take({ bytes }: CapturedPacket): void {
    const packet = decodeCheckPacket(bytes);
    if (packet === undefined) return;
    const open = this.#open.get(checkIdOf(packet));
    open?.run(open.connection.onPacket(packet));
  }
}

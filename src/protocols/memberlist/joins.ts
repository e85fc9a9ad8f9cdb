/** Joins that are in progress: an exchange of tables with each address, and the results (ML-154). */

import type { FailedJoin, GossipCommand } from "./gossip-messages.ts";
import type { SocketAddress } from "./member.ts";
import type { PushPull } from "./codec/index.ts";

interface Join {
  /** By the name of the connection. */
  readonly open: Map<string, SocketAddress>;
  readonly failed: FailedJoin[];
  reached: number;
}

export class Joins {
  readonly #byStream = new Map<string, Join>();
  #next = 0;

  /**
   * All exchanges begin at the same time, so that a silent address does not delay the others by its timeout of ten
   * seconds.
   */
  begin(
    addresses: readonly SocketAddress[],
    message: PushPull,
    timeoutMs: number,
  ): GossipCommand[] {
    const join: Join = { open: new Map(), failed: [], reached: 0 };
    if (addresses.length === 0) return [joined(join)];
    return addresses.map((to) => {
      const stream = `join-${this.#next++}`;
      join.open.set(stream, to);
      this.#byStream.set(stream, join);
      return { kind: "dial", stream, to, message, timeoutMs };
    });
  }

  /** `error` is undefined if the exchange succeeded. Returns undefined if the connection belongs to no join. */
  onEnd(stream: string, error: string | undefined): GossipCommand[] | undefined {
    const join = this.#byStream.get(stream);
    const to = join?.open.get(stream);
    if (join === undefined || to === undefined) return undefined;
    this.#byStream.delete(stream);
    join.open.delete(stream);
    if (error === undefined) join.reached++;
    else join.failed.push({ to, error });
    return join.open.size === 0 ? [joined(join)] : [];
  }
}

function joined({ reached, failed }: Join): GossipCommand {
  return { kind: "joined", reached, failed };
}

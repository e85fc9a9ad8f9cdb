/**
 * Joins that are in progress (ML-154). A table from each of n members would cost the new one n squared, so it dials a
 * few addresses first. The members that it finds in their tables only get its "alive" message.
 */

import { type FailedJoin, type GossipCommand, setTimer } from "./gossip-messages.ts";
import { isUsable, type Member, type SocketAddress } from "./member.ts";
import { type Random, shuffled } from "./probe-order.ts";

export interface JoinTools {
  readonly random: Random;
  members(): Iterable<Member>;
  /** Begins an exchange of tables on each of these connections. */
  dial(streams: ReadonlyMap<string, SocketAddress>): GossipCommand[];
  /** Sends this speaker's "alive" message to each of them. */
  introduce(members: readonly Member[]): GossipCommand[];
}

interface Join {
  readonly timer: string;
  /** The addresses that are neither dialled nor known as members. */
  waiting: readonly SocketAddress[];
  /** By the name of the connection. */
  readonly open: Map<string, SocketAddress>;
  readonly failed: FailedJoin[];
  dialled: number;
  reached: number;
}

const firstWave = 8;
/**
 * A silent address fails only after ten seconds, so the next wave does not wait for it. Each wave doubles the number of
 * dialled addresses: the last of 1,000 is dialled after 1.4 s, well before a speaker gives up and announces alone.
 */
const waveMs = 200;

export class Joins {
  readonly #tools: JoinTools;
  readonly #byStream = new Map<string, Join>();
  readonly #byTimer = new Map<string, Join>();
  #streams = 0;
  #joins = 0;

  constructor(tools: JoinTools) {
    this.#tools = tools;
  }

  /** In random order, or the first speakers of the list would serve every join. */
  begin(addresses: readonly SocketAddress[]): GossipCommand[] {
    const waiting =
      addresses.length > firstWave ? shuffled(addresses, this.#tools.random) : addresses;
    const timer = `join-wave-${this.#joins++}`;
    return this.#goOn({ timer, waiting, open: new Map(), failed: [], dialled: 0, reached: 0 });
  }

  /** Undefined if the timer belongs to no join. */
  onTimer(name: string): GossipCommand[] | undefined {
    const join = this.#byTimer.get(name);
    this.#byTimer.delete(name);
    return join && this.#dialWave(join);
  }

  /** `error` is undefined if the table was merged. Returns undefined if the connection belongs to no join. */
  onEnd(stream: string, error: string | undefined): GossipCommand[] | undefined {
    const join = this.#byStream.get(stream);
    const to = join?.open.get(stream);
    if (join === undefined || to === undefined) return undefined;
    this.#byStream.delete(stream);
    join.open.delete(stream);
    if (error === undefined) join.reached++;
    else join.failed.push({ to, error });
    const introductions = error === undefined ? this.#introduce(join) : [];
    return [...introductions, ...this.#goOn(join)];
  }

  #goOn(join: Join): GossipCommand[] {
    const { timer, waiting, open, reached, failed } = join;
    if (open.size > 0) return [];
    if (waiting.length > 0) return this.#dialWave(join);
    return [...this.#cancel(timer), { kind: "joined", reached, failed }];
  }

  #dialWave(join: Join): GossipCommand[] {
    const wave = join.waiting.slice(0, Math.max(firstWave, join.dialled));
    join.waiting = join.waiting.slice(wave.length);
    join.dialled += wave.length;
    const streams = new Map(wave.map((to) => [`join-${this.#streams++}`, to]));
    for (const [stream, to] of streams) {
      join.open.set(stream, to);
      this.#byStream.set(stream, join);
    }
    const dials = this.#tools.dial(streams);
    if (join.waiting.length === 0) return [...dials, ...this.#cancel(join.timer)];
    this.#byTimer.set(join.timer, join);
    return [...dials, setTimer(join.timer, waveMs)];
  }

  #cancel(timer: string): GossipCommand[] {
    return this.#byTimer.delete(timer) ? [{ kind: "cancel-timer", name: timer }] : [];
  }

  /** The waiting addresses that have become members count as reached. */
  #introduce(join: Join): GossipCommand[] {
    if (join.waiting.length === 0) return [];
    const waiting = new Map(join.waiting.map((to) => [textOf(to), to]));
    const found = [...this.#tools.members()].filter(
      (member) => isUsable(member) && waiting.delete(textOf(member)),
    );
    join.waiting = [...waiting.values()];
    join.reached += found.length;
    return this.#tools.introduce(found);
  }
}

function textOf({ address, port }: SocketAddress): string {
  return `${address} ${port}`;
}

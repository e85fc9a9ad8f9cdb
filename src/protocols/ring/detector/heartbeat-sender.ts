/** Sends heartbeats to the watchers of this speaker, and tries to reach dead members again. */

import {
  type GossipCommand,
  isUsable,
  type Member,
  type SocketAddress,
  socketAddressOf,
} from "../../memberlist/index.ts";
import { DeadMembers } from "./dead-members.ts";
import type { DetectorMessage } from "./detector-messages.ts";
import {
  type DetectorTools,
  heartbeatSenders,
  type ResolveCommand,
  sendMessage,
} from "./detector-tools.ts";
import {
  readsShortHeartbeats,
  type ShortHeartbeat,
  shortWords,
  Tokens,
} from "./short-heartbeats.ts";
import { decodeSpeakerMeta } from "../speaker-meta.ts";
import { hashOf, isWatcher, watchersOf } from "../watchers.ts";

type SenderCommand = GossipCommand | ResolveCommand;
type Heartbeat = Extract<DetectorMessage, { kind: "heartbeat" }>;

export class HeartbeatSender {
  readonly deadMembers = new DeadMembers();
  readonly #tools: DetectorTools;
  #watchers: readonly string[] = [];
  /**
   * The dead members that this speaker tries to reach: those that it would watch. Each attempt costs broadcasts,
   * because no machine answers for the address.
   */
  #reconnecting: ReadonlySet<string> = new Set();
  #isOutdated = true;
  #membersChecksum = 0;
  #seq: number;
  #isDeaf = false;
  readonly #tokens: Tokens | undefined;
  /** Undefined unless all members read short heartbeats. */
  #short: ShortHeartbeat | undefined;

  constructor(tools: DetectorTools) {
    this.#tools = tools;
    this.#seq = tools.firstSeq;
    this.#tokens = tools.shortSecret && new Tokens(tools.shortSecret);
  }

  /** Whether a short heartbeat would say as much as a full one. */
  get isSteady(): boolean {
    const hasNews = this.#isOutdated || this.#isDeaf || this.#reconnecting.size > 0;
    return this.#short !== undefined && !hasNews;
  }

  /** Only if `isSteady`. */
  nextShort(): ShortHeartbeat {
    this.#seq = (this.#seq + 1) >>> 0;
    this.#tokens!.write(this.#short!.words, this.#seq);
    return this.#short!;
  }

  get watchers(): readonly string[] {
    return this.#watchers;
  }

  /** As sent with the last heartbeat. */
  get membersChecksum(): number {
    return this.#membersChecksum;
  }

  /** The next heartbeat chooses the watchers again. Several members may join or leave before it. */
  membersChanged(): void {
    this.#isOutdated = true;
  }

  send(nowMs: number): SenderCommand[] {
    const released = this.#isOutdated ? this.#chooseWatchers() : [];
    this.#seq = (this.#seq + 1) >>> 0;
    this.#isDeaf = this.#tools.isDeaf?.(nowMs) === true;
    const sent = this.#sendToWatchers(false);
    const reconnect = { ...this.#heartbeat(false), isReconnect: true };
    const attempts = this.deadMembers.due(this.#reconnecting, nowMs).flatMap(({ to, resolves }) => {
      const attempt = sendMessage(this.#tools, to, reconnect);
      return resolves ? [resolve(to), attempt] : [attempt];
    });
    return [...released, ...sent, ...attempts];
  }

  /** Asks for the hardware addresses of the watchers, because the kernel would delay the next heartbeat by that. */
  linkReturned(): ResolveCommand[] {
    this.deadMembers.retryNow();
    return this.#watchers.flatMap((name) => {
      const member = this.#tools.members().get(name);
      return member === undefined ? [] : resolve(socketAddressOf(member));
    });
  }

  /** This speaker leaves, and asks its watchers not to expect another heartbeat. */
  stop(): GossipCommand[] {
    const released = this.#sendToWatchers(true);
    this.#watchers = [];
    this.#short = undefined;
    return released;
  }

  #chooseWatchers(): GossipCommand[] {
    this.#isOutdated = false;
    const { name } = this.#tools;
    this.#membersChecksum = checksumOfMembers(this.#tools.members().values());
    const before = this.#watchers;
    const others = heartbeatSenders(this.#tools.members());
    this.#watchers = watchersOf(name, others);
    this.#short = this.#tokens && this.#prepareShort();
    this.#reconnecting = new Set(
      [...this.deadMembers.names()].filter((otherName) => isWatcher(name, otherName, others)),
    );
    return before
      .filter((watcher) => !this.#watchers.includes(watcher))
      .flatMap((watcher) => this.#release(watcher));
  }

  #prepareShort(): ShortHeartbeat | undefined {
    const members = this.#tools.members();
    if (!members.values().filter(isUsable).every(readsShortHeartbeats)) return undefined;
    const to = this.#watchers.map((name) => socketAddressOf(members.get(name)!));
    return { words: new Uint32Array(shortWords), to };
  }

  /** All watchers get the same message object, so that its packet is encoded once. */
  #sendToWatchers(isLast: boolean): GossipCommand[] {
    const [first, ...others] = this.#watchers.flatMap(
      (name) => this.#tools.members().get(name) ?? [],
    );
    if (first === undefined) return [];
    const sent = sendMessage(this.#tools, first, this.#heartbeat(isLast));
    if (sent.kind !== "send") return [sent];
    return [sent, ...others.map((member) => ({ ...sent, to: socketAddressOf(member) }))];
  }

  #release(watcher: string): GossipCommand[] {
    const member = this.#tools.members().get(watcher);
    // A watcher that only seems dead to a speaker that hears nothing has to go on watching it.
    if (member === undefined || !isUsable(member)) return [];
    return [sendMessage(this.#tools, member, this.#heartbeat(true))];
  }

  #heartbeat(isLast: boolean): Heartbeat {
    const claimsChecksum = this.#tools.claimsChecksum();
    return {
      kind: "heartbeat",
      name: this.#tools.name,
      seq: this.#seq,
      membersChecksum: this.#membersChecksum,
      ...(claimsChecksum !== 0 && { claimsChecksum }),
      isLast,
      isReconnect: false,
      ...(this.#isDeaf && { isDeaf: true }),
      ...(this.#short && { secret: this.#tokens!.secret }),
    };
  }
}

function resolve({ address }: SocketAddress): ResolveCommand {
  return { kind: "resolve", address };
}

/** A checksum of all members that may announce, with their addresses and metadata. Their order does not matter. */
export function checksumOfMembers(members: Iterable<Member>): number {
  let checksum = 0;
  for (const member of members) {
    if (!isUsable(member)) continue;
    const { name, address, meta } = member;
    checksum ^= hashOf(name, "\n", address, "\n", decodeSpeakerMeta(meta)?.text ?? "");
  }
  return checksum >>> 0;
}

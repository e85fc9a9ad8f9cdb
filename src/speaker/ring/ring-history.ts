/** The latest changes in the ring with their reasons, for `metallb members`. Holds no key. */

import type { Member, MemberChange } from "../../protocols/memberlist/index.ts";
import { type DetectorNews, decodeSpeakerMeta, type Ring } from "../../protocols/ring/index.ts";
import { ofOtherSecrets } from "../../platform/gossip/index.ts";
import { timestamp } from "../../platform/process/index.ts";
import type { MemberStatus, RingChange, RingStatus } from "../../model/speaker-api/index.ts";

interface Change {
  readonly change: MemberChange;
  readonly member: Member;
  readonly why: string;
}

export interface KeyFacts {
  readonly isEncrypted: boolean;
  readonly keyBits: number;
  readonly heartbeatMs: number;
}

function changeOf(news: DetectorNews): RingChange {
  switch (news.kind) {
    case "decided": {
      const { kind: what, about, result, tookMs, unreachableFrom, asked } = news;
      const aliases = { verdict: result, deaf: unreachableFrom };
      return { what, about, result, tookMs, unreachableFrom, asked, ...aliases };
    }
    case "cleared":
      return { what: news.kind, about: news.about };
    case "widened": {
      const { kind: what, name, isWidened, silenceMs } = news;
      return { what, name, isWidened, silenceMs };
    }
    case "paused":
      return { what: news.kind, ms: news.ms };
    default:
      return { what: news.kind, name: news.name };
  }
}

const maxKept = 100;
const maxDropsLogged = 200;
/** How long a sender counts as unreadable. Missing members are contacted again each minute. */
const unreadableForMs = 150_000;

export class RingHistory {
  readonly #entries: ({ readonly at: string } & RingChange)[] = [];
  readonly #drops = new Set<string>();
  /** Address -> time of its last gossip that was encrypted with another secret. */
  readonly #unreadable = new Map<string, number>();

  add({ change, member, why }: Change): void {
    const { name, address, state, incarnation } = member;
    this.#keep({ what: change, member: name, address, state, incarnation, why });
  }

  addDetectorNews(news: DetectorNews): void {
    this.#keep(changeOf(news));
  }

  /** Whether this is the first drop for this reason and sender. */
  isFirstDrop(reason: string, from: string, nowMs: number): boolean {
    const hasRoom = this.#unreadable.size < maxDropsLogged || this.#unreadable.has(from);
    if (ofOtherSecrets.has(reason) && hasRoom) this.#unreadable.set(from, nowMs);
    const key = `${reason} ${from}`;
    if (this.#drops.has(key) || this.#drops.size >= maxDropsLogged) return false;
    this.#drops.add(key);
    return true;
  }

  /** Addresses whose gossip arrives but cannot be decrypted, as the secrets differ. */
  unreadable(nowMs: number): ReadonlySet<string> {
    for (const [from, atMs] of this.#unreadable) {
      if (nowMs - atMs > unreadableForMs) this.#unreadable.delete(from);
    }
    return new Set(this.#unreadable.keys());
  }

  show(
    ring: Ring,
    nowMs: number,
    { isEncrypted, keyBits, heartbeatMs }: KeyFacts,
  ): Omit<RingStatus, "moves"> {
    const watched = new Map(ring.watched().map((member) => [member.name, member]));
    const members = [...ring.gossip.members.values()].map((member): MemberStatus => {
      const { name, address, port, state, incarnation, changedMs, meta } = member;
      const ackMs = ring.ackMs(name);
      const kind = decodeSpeakerMeta(meta);
      const watch = watched.get(name);
      return {
        name,
        address: `${address}:${port}`,
        state,
        incarnation,
        sinceSeconds: rounded((nowMs - changedMs) / 1000),
        isOurs: kind !== undefined,
        ...(kind !== undefined &&
          kind.fields.size > 0 && { says: Object.fromEntries(kind.fields) }),
        ...(ackMs !== undefined && { ackMs: rounded(ackMs) }),
        ...(watch !== undefined && {
          detector: {
            heardMsAgo: rounded(nowMs - watch.heardMs),
            silenceMs: rounded(watch.silenceLimitMs),
            shortestMs: rounded(watch.minSilenceLimitMs),
            lossPercent: rounded(watch.loss * 100),
            jitterMs: rounded(watch.jitterMs),
          },
        }),
      };
    });
    return {
      self: ring.gossip.self?.name,
      encryption: isEncrypted ? `AES-${keyBits}` : "none",
      fastFailover: heartbeatMs > 0,
      beatMs: heartbeatMs,
      watchedBy: ring.watchers,
      awareness: ring.gossip.awareness,
      ...(ring.claimedAddresses > 0 && { claimedAddresses: ring.claimedAddresses }),
      members: members.sort((a, b) => (a.name < b.name ? -1 : 1)),
      changes: this.#entries.toReversed(),
    };
  }

  #keep(entry: RingChange): void {
    this.#entries.push({ at: timestamp(), ...entry });
    if (this.#entries.length > maxKept) this.#entries.shift();
  }
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100;
}

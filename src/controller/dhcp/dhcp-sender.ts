/**
 * Has speakers send DHCP messages: paced (DHCP-13), and only while this controller holds the Lease (DHCP-15). One pace counts
 * for all nodes together, as virtual machines share the port of their host.
 */
import { Limiter, TokenBucket } from "../../base/index.ts";
import { asDhcpReply, dhcpPath, type DhcpReply, unsealReply } from "../../daemon/index.ts";
import {
  messageGapMs,
  type MessagePurpose,
  MessageQueue,
  type SentMessage,
} from "../../ipam/assignment/index.ts";
import { whenAllowed } from "../../platform/kube/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import type { DhcpRequest } from "../../protocols/dhcp/index.ts";
import type { SpeakerChannel } from "../speaker-channel.ts";
import type { SpeakerAddress } from "../speaker-directory.ts";

type Unsent = Extract<DhcpReply, { why: string }>;

/** A message on its way through one speaker. */
interface Delivery {
  readonly speaker: SpeakerAddress;
  readonly key: Uint8Array;
  readonly request: DhcpRequest;
  readonly purpose: MessagePurpose;
}

/** Only the first in line waits for the bucket, so none is passed. */
interface Pace {
  readonly line: Limiter;
  readonly bucket: TokenBucket;
}

/** How long a message waits for a speaker, beside the wait for a server. */
const busySpeakerMs = 2500;
/** RFC 2131 section 4.1. */
const repeatMs = 4000;
/** So often a message is offered to a speaker that has sent too many. */
const maxOffers = 40;
/** More reasons would not help the reader of an event. */
const maxReasons = 3;

export class DhcpSender {
  readonly #channel: SpeakerChannel;
  readonly #wallMs: () => number;
  readonly #nowMs: () => number;
  readonly #queue = new MessageQueue<() => void>();
  /** Messages leave the queue at this pace. Each then chooses its speaker, by what is known at that time. */
  readonly #queuePace = newPace();
  /** Messages that have left the queue may catch up with each other at a slow speaker. */
  readonly #framePace = newPace();
  /**
   * By pool, the speaker that sent the last message. It is asked first if a server answered, and else last: the server may run
   * on its node, which does not hear its own frames.
   */
  readonly #lastSenders = new Map<string, { readonly name: string; readonly rank: -1 | 1 }>();

  constructor(channel: SpeakerChannel, wallMs: () => number, nowMs: () => number = monotonicMs) {
    this.#channel = channel;
    this.#wallMs = wallMs;
    this.#nowMs = nowMs;
  }

  /**
   * Has a speaker on the segment of the message's address send it. Never rejects. A Service gets its address without a probe,
   * but not without a lease, so this waits longer for busy speakers, and remembers no failure.
   */
  async send(
    pool: string,
    request: DhcpRequest,
    purpose: MessagePurpose,
  ): Promise<SentMessage | Unsent> {
    await this.#turn(purpose);
    if (this.#channel.isStopped) return { why: "the controller stops" };
    const access = await this.#channel.access();
    if ("why" in access) return access;
    const last = this.#lastSenders.get(pool);
    const rank = ({ name }: SpeakerAddress): number => (name === last?.name ? last.rank : 0);
    const reasons = new Set<string>();
    for (const speaker of access.speakers.toSorted((a, b) => rank(a) - rank(b))) {
      const sent = await this.#sendBy({ speaker, key: access.key, request, purpose });
      if ("replies" in sent) {
        const isUnheard = sent.replies.length === 0 && request.waitMs > 0;
        this.#lastSenders.set(pool, { name: speaker.name, rank: isUnheard ? 1 : -1 });
        return sent;
      }
      reasons.add(sent.why);
    }
    this.#channel.forgetAccess();
    // Sorted, so that the condition is not written again for the same causes.
    return { why: [...reasons].sort().slice(0, maxReasons).join("; ") };
  }

  /** The short question comes first, so that a dead speaker does not cost the whole wait for a server. */
  async #sendBy(delivery: Delivery): Promise<SentMessage | Unsent> {
    const { speaker, key, request, purpose } = delivery;
    const { address } = request.message;
    const where = { addresses: [address], do: "where" } as const;
    const asked = await this.#channel.ask(speaker, key, where, busySpeakerMs);
    if ("why" in asked) return asked;
    const place = asked.answers[address];
    if (place?.kind === "elsewhere") return { why: place.why };
    for (let offers = 1; ; offers++) {
      const sent = await this.#paced(this.#framePace, () => this.#exchange(delivery));
      if ("replies" in sent || sent.isBusy !== true || offers === maxOffers) return sent;
      await this.#turn(purpose);
    }
  }

  /** While the speaker listens, the message is repeated by further requests, whose answers the first one hears. */
  async #exchange(delivery: Delivery): Promise<SentMessage | Unsent> {
    const { request, purpose } = delivery;
    const sentMs = this.#wallMs();
    let isOver = false;
    let isRepeating = false;
    const repeat = async (): Promise<void> => {
      isRepeating = true;
      await this.#turn(purpose);
      const again = { ...delivery, request: { ...request, waitMs: 0 } };
      if (!isOver) await this.#paced(this.#framePace, async () => isOver || this.#post(again));
      isRepeating = false;
    };
    const timer = setInterval(() => void (isRepeating || repeat()), repeatMs);
    const reply = await this.#post(delivery);
    isOver = true;
    clearInterval(timer);
    return "why" in reply ? reply : { ...reply, sentMs };
  }

  #post({ speaker, key, request }: Delivery): Promise<DhcpReply> {
    const read = (nonce: string, text: string) => asDhcpReply(unsealReply(key, nonce, text));
    const timeoutMs = request.waitMs + busySpeakerMs;
    return this.#channel.post(speaker, { key, path: dhcpPath, request, timeoutMs }, read);
  }

  /** Without the Lease messages stay in the queue, so that the most urgent one is still the first afterwards. */
  #turn(purpose: MessagePurpose): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#queue.add(resolve, purpose);
    void this.#paced(this.#queuePace, () => this.#queue.take(this.#wallMs())!());
    return promise;
  }

  /** The Lease is checked after the wait, as it may be lost by then. After the stop nothing waits. */
  async #paced<Result>({ line, bucket }: Pace, act: () => Result): Promise<Awaited<Result>> {
    const untilAllowed = (): Promise<void> | undefined => {
      const waitMs = this.#channel.isStopped ? 0 : bucket.waitMs(this.#nowMs());
      return waitMs > 0 ? pause(waitMs) : this.#channel.untilAllowed();
    };
    const begin = (): { result: Result } => {
      bucket.borrow(this.#nowMs());
      // In an object, so that the next in line does not wait for the result.
      return { result: act() };
    };
    const { result } = await line.run(() => whenAllowed({ untilAllowed }, begin));
    return await result;
  }
}

function newPace(): Pace {
  return { line: new Limiter(1), bucket: new TokenBucket(1, messageGapMs) };
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, Math.ceil(ms)));
}

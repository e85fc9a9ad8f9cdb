/** Decides which echo requests get a reply (PING-2..PING-5). All times are monotonic milliseconds. */
import { TokenBucket } from "../../base/index.ts";
import {
  type IpAddress,
  isLoopback,
  isSameAddress,
  type Prefix,
  prefixContains,
  prefixLast,
} from "../ip/index.ts";
import {
  beginsRequest,
  decodeFragment,
  echoHeaderBytes,
  type Fragment,
  replyTo,
} from "./echo-packet.ts";

export interface EchoAddress {
  readonly ip: IpAddress;
  /** The clients that get replies. Undefined: all. */
  readonly sources: readonly Prefix[] | undefined;
}

/** The reply, or why there is none. */
export type EchoOutcome =
  | Fragment
  | "malformed"
  | "other-address"
  | "bad-source"
  | "source-ranges"
  | "duplicate"
  | "stray-fragment"
  | "rate-limit";

/** In each second, and at once. */
const maxPackets = { ofClient: 100, ofAll: 1000 } as const;
/** A longer packet counts as several. */
const packetBytes = 1500;
/** Later fragments may borrow as many packets as the longest request has, since half a reply is of no use. */
const maxDebt = 54;
const rememberMs = 2000;

/** Keeps an entry for one or two periods. It needs no timer. */
class Recent<Value> {
  #young = new Map<string, Value>();
  #old = new Map<string, Value>();
  #sinceMs = -Infinity;

  get(key: string, nowMs: number): Value | undefined {
    const ageMs = nowMs - this.#sinceMs;
    if (ageMs >= rememberMs) {
      this.#old = ageMs < 2 * rememberMs ? this.#young : new Map();
      this.#young = new Map();
      this.#sinceMs = nowMs;
    }
    return this.#young.get(key) ?? this.#old.get(key);
  }

  set(key: string, value: Value): void {
    this.#young.set(key, value);
  }
}

const bucketOf = (perSecond: number): TokenBucket => new TokenBucket(perSecond, 1000 / perSecond);
const keyOf = ({ family, value }: IpAddress): string => `${family} ${value}`;

/** Only requests that were answered are remembered, so the rate limit also limits its memory. */
export class EchoResponder {
  #addresses = new Map<string, EchoAddress>();
  #broadcasts = new Set<string>();
  readonly #all = bucketOf(maxPackets.ofAll);
  readonly #clients = new Recent<TokenBucket>();
  /** The hop limits with which requests arrived, by their header, and by the id of their fragments. */
  readonly #hopLimits = new Recent<number>();

  /** `subnets`: those of this machine, whose broadcast addresses get no reply. */
  setAddresses(addresses: readonly EchoAddress[], subnets: readonly Prefix[]): void {
    this.#addresses = new Map(addresses.map((address) => [keyOf(address.ip), address]));
    const withBroadcast = subnets.filter(({ family, bits }) => family === 4 && bits < 31);
    this.#broadcasts = new Set(
      withBroadcast.map((subnet) => keyOf({ family: 4, value: prefixLast(subnet) })),
    );
  }

  take(packet: Uint8Array, nowMs: number): EchoOutcome {
    const request = decodeFragment(packet);
    if (request === undefined) return "malformed";
    const refusal = this.#refusalOf(request.source, request.destination);
    if (refusal !== undefined) return refusal;
    if (request.offset === 0 && !beginsRequest(request)) return "malformed";
    return this.#answerOnce(request, Math.ceil(packet.length / packetBytes), nowMs);
  }

  #answerOnce(request: Fragment, packets: number, nowMs: number): EchoOutcome {
    const { source, destination, offset, hopLimit, data } = request;
    const ends = `${keyOf(source)} ${destination.value}`;
    const byId = `${ends} id ${request.id}`;
    const key = offset > 0 ? byId : `${ends} ${data.subarray(0, echoHeaderBytes).join()}`;
    const before = this.#hopLimits.get(key, nowMs);
    if (offset > 0 && before === undefined) return "stray-fragment";
    // This node has forwarded it and a router has sent it back. A client that repeats a request keeps its hop limit.
    if (before !== undefined && hopLimit <= before - 2) return "duplicate";
    const needed = offset > 0 ? packets - maxDebt : packets;
    if (!this.#spend(ends, { packets, needed }, nowMs)) return "rate-limit";
    if (offset === 0) this.#hopLimits.set(key, hopLimit);
    if (offset === 0 && !request.isLast) this.#hopLimits.set(byId, hopLimit);
    return replyTo(request);
  }

  #refusalOf(source: IpAddress, destination: IpAddress): EchoOutcome | undefined {
    const address = this.#addresses.get(keyOf(destination));
    if (address === undefined) return "other-address";
    const isHost = isUnicast(source) && !this.#broadcasts.has(keyOf(source));
    if (!isHost || isSameAddress(source, destination)) return "bad-source";
    const isAllowed = address.sources?.some((range) => prefixContains(range, source)) ?? true;
    return isAllowed ? undefined : "source-ranges";
  }

  /** A client that floods an address uses up its own share, and not that of others. */
  #spend(
    ends: string,
    { packets, needed }: Record<"packets" | "needed", number>,
    nowMs: number,
  ): boolean {
    const client = this.#clients.get(ends, nowMs) ?? bucketOf(maxPackets.ofClient);
    const buckets = [client, this.#all];
    if (buckets.some((bucket) => bucket.available(nowMs) < needed)) return false;
    for (const bucket of buckets) bucket.borrow(nowMs, packets);
    this.#clients.set(ends, client);
    return true;
  }
}

/** RFC 1122 section 3.2.1.3, RFC 4291 section 2.5. */
function isUnicast(ip: IpAddress): boolean {
  if (isLoopback(ip)) return false;
  if (ip.family === 6) return ip.value !== 0n && ip.value >> 120n !== 0xffn;
  const first = ip.value >> 24n;
  return first !== 0n && ip.value >> 28n !== 0xen && ip.value !== 0xffff_ffffn;
}

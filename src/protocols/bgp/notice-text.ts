/** Explains NOTIFICATIONs to the user, with a fix where there is one. */
import { readUint16 } from "../../base/index.ts";
import { readUint32 } from "./byte-writer.ts";
import { codesIn, capabilityName } from "./capabilities.ts";
import type { Notice } from "./message.ts";

/** MetalLB's words, by code and subcode. */
const texts: Readonly<Record<number, Readonly<Record<number, string>>>> = {
  1: { 1: "Connection not synchronized", 2: "Bad message length", 3: "Bad message type" },
  2: {
    1: "Unsupported version number",
    2: "Bad peer AS",
    3: "Bad BGP identifier",
    4: "Unsupported optional parameter",
    6: "Unacceptable hold time",
    7: "Unsupported capability",
    11: "Role mismatch",
  },
  3: {
    1: "Malformed attribute list",
    2: "Unrecognized well-known attribute",
    3: "Missing well-known attribute",
    4: "Attribute flags error",
    5: "Attribute length error",
    6: "Invalid ORIGIN attribute",
    8: "Invalid NEXT_HOP attribute",
    9: "Optional attribute error",
    10: "Invalid network field",
    11: "Malformed AS_PATH",
  },
  4: { 0: "Hold timer expired" },
  5: {
    0: "BGP FSM state error",
    1: "Unexpected message in OpenSent",
    2: "Unexpected message in OpenConfirm",
    3: "Unexpected message in Established",
  },
  6: {
    0: "Cease",
    1: "Maximum number of prefixes reached",
    2: "Administrative shutdown",
    3: "Peer deconfigured",
    4: "Administrative reset",
    5: "Connection rejected",
    6: "Other configuration change",
    7: "Connection collision resolution",
    8: "Out of resources",
    9: "Hard reset",
    10: "BFD down",
  },
  8: { 0: "Send hold timer expired" },
};

export function noticeText({ code, subcode }: Notice): string {
  return texts[code]?.[subcode] ?? `unknown code ${code}/${subcode}`;
}

/** The data of a NOTIFICATION for the log, in brackets; empty if there is none that says more. */
export function noticeDetail({ code, subcode, data }: Notice): string {
  const text = detailText(`${code}/${subcode}`, data);
  return text === "" ? "" : ` (${text})`;
}

function detailText(pair: string, data: Uint8Array): string {
  switch (pair) {
    case "2/2":
      return data.length === 2 ? `AS ${readUint16(data, 0)}` : "";
    case "2/6":
      return data.length >= 2 ? `${readUint16(data, 0)} s` : "";
    case "2/7":
      return codesIn(data).map(capabilityName).join(", ");
    case "6/1":
      return data.length >= 7 ? `at most ${readUint32(data, 3)}` : "";
    case "2/11":
    case "6/2":
    case "6/4": {
      const text = shutdownText(data);
      return text === "" ? "" : JSON.stringify(text);
    }
    default:
      return "";
  }
}

export interface PeerFacts {
  /** The peer's address, as text. */
  readonly peer: string;
  readonly localAsn: number;
  readonly holdSeconds: number;
  readonly routerId: string;
  /** How many prefixes were sent. */
  readonly prefixes: number;
  /** The peer has reported collisions for longer than it would keep the session of a speaker that is gone. */
  readonly hasOtherSpeaker: boolean;
}

/** What a NOTIFICATION of the peer means for the user, in a sentence. */
export function explainNotice(notice: Notice, facts: PeerFacts): string {
  const { peer, localAsn, holdSeconds, routerId, prefixes } = facts;
  const { code, subcode, data } = notice;
  switch (`${code}/${subcode}`) {
    case "2/2":
      return `${peer} does not expect AS ${localAsn} from this node; compare myASN with the router's configuration`;
    case "2/3":
      return `${peer} refuses the router ID ${routerId}; set routerID`;
    case "2/6":
      return `${peer} refuses a hold time of ${data.length >= 2 ? readUint16(data, 0) : holdSeconds} s; set a longer holdTime`;
    case "2/7":
      return `${peer} needs other capabilities than this node offers${noticeDetail(notice)}; activate IPv4 or IPv6 unicast for this neighbour there`;
    case "6/1": {
      const limit = data.length >= 7 ? `at most ${readUint32(data, 3)} prefixes` : "fewer prefixes";
      return `${peer} takes ${limit}, and ${prefixes} were sent; somebody may have to reset the session there, and metallb-ts/max-prefixes on the BGPPeer avoids it`;
    }
    case "6/2":
      return `the session is switched off at ${peer}${quoted(shutdownText(data))}`;
    case "6/4":
      return `the session was reset at ${peer}${quoted(shutdownText(data))}`;
    case "6/7":
      return explainCollision(facts);
    case "2/11":
      return `${peer} expects another role${quoted(shutdownText(data))}`;
    default:
      return `${peer} ended the session: ${noticeText(notice)}`;
  }
}

function explainCollision({ peer, hasOtherSpeaker }: PeerFacts): string {
  return hasOtherSpeaker
    ? `another BGP speaker on this node already talks to ${peer}`
    : `${peer} still has an earlier session with this node, and takes a new one when that has ended`;
}

function quoted(text: string): string {
  return text === "" ? "" : `: ${JSON.stringify(text)}`;
}

/** Decodes a shutdown communication (RFC 9003): one byte of length, then UTF-8. */
function shutdownText(data: Uint8Array): string {
  const length = data[0] ?? 0;
  return new TextDecoder().decode(data.subarray(1, 1 + length));
}

export function shutdownData(text: string): Uint8Array {
  const bytes = new TextEncoder().encode(text).subarray(0, 128);
  return new Uint8Array([bytes.length, ...bytes]);
}

/** FRR's hold time. It stands for ours where that is 0. */
const usualHoldSeconds = 180;
const maxRemembered = 8;

/** What a router's NOTIFICATIONs since the last session mean together (BGP-49). */
export function isCease({ code, subcode }: Notice, ...subcodes: readonly number[]): boolean {
  return code === 6 && subcodes.includes(subcode);
}

export class NoticeHistory {
  readonly #texts = new Set<string>();
  /** Since when the router answers every attempt with a collision. */
  #collidesSinceMs: number | undefined;

  /** Returns whether the text is new. A router that goes on refusing repeats it every few seconds. */
  add(received: Notice, text: string, nowMs: number): boolean {
    this.#collidesSinceMs = isCease(received, 7) ? (this.#collidesSinceMs ?? nowMs) : undefined;
    const isNew = !this.#texts.has(text);
    if (this.#texts.size < maxRemembered) this.#texts.add(text);
    return isNew;
  }

  /** After a power cut the router keeps this node's last session, for the hold time at most. */
  showsOtherSpeaker(holdSeconds: number, nowMs: number): boolean {
    return nowMs - (this.#collidesSinceMs ?? nowMs) > 1000 * (holdSeconds || usualHoldSeconds);
  }

  /** There is a session, or the router is away. */
  clear(): void {
    this.#texts.clear();
    this.#collidesSinceMs = undefined;
  }
}

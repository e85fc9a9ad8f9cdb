/** The sockets by which this process writes and reads one table of nftables. */
import {
  copyGuard,
  elementsRequest,
  hexOf,
  rulesRequest,
  type TableName,
  tableRequest,
  transaction,
} from "../../protocols/netfilter/index.ts";
import { monotonicMs } from "../process/index.ts";
import { attributeIn, bodyOf, NetfilterSocket } from "./netfilter-socket.ts";
import { attributesIn, netlinkMessagesIn } from "./netlink-messages.ts";

export interface ElementCounts {
  readonly packets: bigint;
  readonly bytes: bigint;
}

/** All tables that are checked in one wake-up share the answer. */
let latest = { generation: Number.NaN, untilMs: 0 };
/** Between these generations nothing has happened but renewals of this process, which remove no table. */
let renewed = { from: Number.NaN, to: Number.NaN };

/** Constructor and methods throw `SystemCallError`. */
export class NftConnection {
  readonly #table: TableName;
  readonly #writing = new NetfilterSocket();
  /** Answers to requests must not mix with those to a transaction that is under way. */
  readonly #reading: NetfilterSocket;
  #generation = Number.NaN;

  constructor(table: TableName) {
    this.#table = table;
    try {
      this.#reading = new NetfilterSocket();
    } catch (error) {
      this.#writing.close();
      throw error;
    }
  }

  transact(messages: readonly Uint8Array[]): Promise<void> {
    return this.#writing.transact(Buffer.concat(transaction(messages)));
  }

  /** A transaction that is certain to change something, and so raises the generation by one. */
  async renew(messages: readonly Uint8Array[]): Promise<void> {
    const before = latest.generation;
    await this.transact(messages);
    const after = this.#reading.generation();
    if (after === renewed.to + 1) renewed.to = after;
    else if (after === before + 1) renewed = { from: before, to: after };
  }

  /** Whether any table has changed since the last call, except by `renew`. It costs far less than a look at this one. */
  hasRulesetChanged(): boolean {
    const [before, nowMs] = [this.#generation, monotonicMs()];
    if (nowMs >= latest.untilMs)
      latest = { generation: this.#reading.generation(), untilMs: nowMs + 10 };
    this.#generation = latest.generation;
    if (this.#generation === before) return false;
    return !(renewed.from <= before && before < this.#generation && this.#generation <= renewed.to);
  }

  /** The kernel's number of the table. Undefined: there is no such table. */
  handle(): string | undefined {
    return handleOf(this.#table, this.#reading);
  }

  /** False after another program has emptied the table, or has loaded a saved one into it. */
  hasOriginalGuard(): boolean {
    return guardOf(this.#table, this.#reading) === "original";
  }

  /** The packets that the counter at the end of the first rule of a chain with a hook has seen. */
  counted(chain: string): number {
    const rules = list(rulesRequest(this.#table, chain), this.#reading);
    // NFTA_RULE_EXPRESSIONS, the last NFTA_LIST_ELEM, NFTA_EXPR_DATA
    const [, afterGuard] = Array.from(rules, (body) => countsIn(attributeIn(body, 4, 1, 2)));
    return Number(afterGuard?.packets ?? 0);
  }

  /** The counters of a set's elements, by their keys in hexadecimal. */
  countedElements(set: string): Map<string, ElementCounts> {
    // NFTA_SET_ELEM_LIST_ELEMENTS; in each NFTA_SET_ELEM_KEY and NFTA_SET_ELEM_EXPR
    const elements = list(elementsRequest(this.#table, set), this.#reading).flatMap((body) =>
      attributesIn(attributeIn(body, 3) ?? Buffer.alloc(0)),
    );
    return new Map(
      elements.map(([, element]) => [
        hexOf(attributeIn(element, 1, 1)),
        countsIn(attributeIn(element, 7, 2)),
      ]),
    );
  }

  /** Transactions that were begun before are still made. A table that is not lasting ends after them. */
  close(): void {
    this.#writing.close();
    this.#reading.close();
  }
}

/** From NFTA_COUNTER_BYTES and NFTA_COUNTER_PACKETS. */
function countsIn(counter: Buffer | undefined): ElementCounts {
  const [bytes = 0n, packets = 0n] = [1, 2].map((type) => {
    const value = attributeIn(counter, type);
    return value?.length === 8 ? value.readBigUInt64BE() : 0n;
  });
  return { packets, bytes };
}

/** Each is valid until the next one is taken. */
function* list(request: Uint8Array, socket: NetfilterSocket): Generator<Buffer> {
  socket.send(request);
  for (let datagram; (datagram = socket.receive());) yield* netlinkMessagesIn(datagram).map(bodyOf);
}

/** A rule that `nft` has loaded into the guard lacks the lookup. */
function guardOf(table: TableName, socket: NetfilterSocket): "original" | "copy" | "none" {
  const rules = list(rulesRequest(table, copyGuard.chain), socket);
  // NFTA_RULE_EXPRESSIONS
  const areOriginal = Array.from(rules, (body) => attributeIn(body, 4)?.includes("lookup")).filter(
    (isOriginal) => isOriginal !== undefined,
  );
  if (areOriginal.length === 0) return "none";
  return areOriginal.every(Boolean) ? "original" : "copy";
}

/** NFTA_TABLE_HANDLE. Undefined: there is no such table. */
function handleOf(table: TableName, socket: NetfilterSocket): string | undefined {
  try {
    socket.send(tableRequest(table));
    const answer = socket.receive();
    return answer && hexOf(attributeIn(bodyOf(answer), 4));
  } catch {
    return undefined;
  }
}

/** Undefined if the process may not use nftables. */
function withSocket<T>(use: (socket: NetfilterSocket) => T): T | undefined {
  let socket: NetfilterSocket | undefined;
  try {
    socket = new NetfilterSocket();
    return use(socket);
  } catch {
    return undefined;
  } finally {
    socket?.close();
  }
}

export function hasNftTable(table: TableName): boolean {
  return withSocket((socket) => handleOf(table, socket)) !== undefined;
}

/** Whether an earlier speaker has left the table, and it is no copy from a saved ruleset. Earlier releases wrote no guard. */
export function hasOriginalNftTable(table: TableName): boolean {
  return hasNftTable(table) && withSocket((socket) => guardOf(table, socket)) !== "copy";
}

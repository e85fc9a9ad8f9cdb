/**
 * A table of nftables that belongs to this process. The kernel removes it when the process ends, however that happens.
 * After an error it is removed too, so that no outdated rule stays in force.
 */
import {
  elementMessages,
  maxElements,
  type NftRule,
  ruleMessages,
  rulesRequest,
  type SetElement,
  type TableLayout,
  tableMessages,
  transaction,
} from "../../protocols/netfilter/index.ts";
import {
  attributeIn,
  bodyOf,
  type NetfilterProblem,
  netfilterProblem,
  NetfilterSocket,
} from "./netfilter-socket.ts";
import { netlinkMessagesIn } from "./netlink-messages.ts";

const hex = (bytes: Uint8Array = new Uint8Array()): string => Buffer.from(bytes).toString("hex");

interface ElementChange {
  readonly element: SetElement;
  readonly isWanted: boolean;
}

interface KnownSet {
  /** The kernel's values by their keys, in hexadecimal. */
  readonly written: Map<string, string>;
  readonly waiting: Map<string, ElementChange>;
}

export class NftTable {
  readonly #layout: TableLayout;
  readonly #onFailure: (problem: NetfilterProblem) => void;
  readonly #sets = new Map<string, KnownSet>();
  #socket: NetfilterSocket | undefined;
  #writtenRules = "";
  #nextTurn: NodeJS.Immediate | undefined;
  #failure: NetfilterProblem | undefined;

  /** `onFailure` is called once at most. From then on the table does nothing. */
  constructor(layout: TableLayout, onFailure: (problem: NetfilterProblem) => void) {
    this.#layout = layout;
    this.#onFailure = onFailure;
    try {
      this.#socket = new NetfilterSocket();
    } catch (error) {
      this.#fail(error);
    }
    this.#commit(tableMessages(layout));
  }

  get failure(): NetfilterProblem | undefined {
    return this.#failure;
  }

  /** Whether the kernel has all elements. */
  get isWritten(): boolean {
    return this.#socket !== undefined && this.#nextTurn === undefined;
  }

  /** Replaces the rules of these chains at once, if they differ. */
  setRules(byChain: Readonly<Record<string, readonly NftRule[]>>): void {
    const messages = Object.entries(byChain).flatMap(([chain, rules]) =>
      ruleMessages(this.#layout, chain, rules),
    );
    const text = messages.map((one) => hex(one)).join();
    if (text !== this.#writtenRules) this.#commit(messages);
    this.#writtenRules = text;
  }

  /** Elements are written in the next turns, some hundred in each, so that heartbeats do not wait for thousands. */
  setElement(set: string, element: SetElement): void {
    this.#change(set, { element, isWanted: true });
  }

  deleteElement(set: string, element: SetElement): void {
    this.#change(set, { element, isWanted: false });
  }

  /** The packets that the counter at the end of the chain's first rule has seen. Throws `SystemCallError`. */
  counted(chain: string): number {
    const counts: number[] = [];
    this.#socket?.send(rulesRequest(this.#layout, chain));
    for (let datagram; (datagram = this.#socket?.receive());) {
      for (const message of netlinkMessagesIn(datagram)) {
        // NFTA_RULE_EXPRESSIONS, the last NFTA_LIST_ELEM, NFTA_EXPR_DATA, NFTA_COUNTER_PACKETS
        const packets = attributeIn(bodyOf(message), 4, 1, 2, 2);
        counts.push(packets?.length === 8 ? Number(packets.readBigUInt64BE()) : 0);
      }
    }
    return counts[0] ?? 0;
  }

  close(): void {
    clearImmediate(this.#nextTurn);
    this.#socket?.close();
    this.#socket = undefined;
    this.#sets.clear();
  }

  #change(name: string, change: ElementChange): void {
    if (this.#socket === undefined) return;
    const set = this.#sets.get(name) ?? { written: new Map(), waiting: new Map() };
    this.#sets.set(name, set);
    set.waiting.set(hex(change.element.key), change);
    this.#nextTurn ??= setImmediate(() => this.#writeElements());
  }

  #writeElements(): void {
    this.#nextTurn = undefined;
    for (const [name, set] of this.#sets) {
      this.#commit(elementMessages(this.#layout, name, takeChanges(set)));
    }
    if (this.#sets.values().some(({ waiting }) => waiting.size > 0)) {
      this.#nextTurn = setImmediate(() => this.#writeElements());
    }
  }

  /** The kernel answers only if it refuses the transaction. */
  #commit(messages: readonly Uint8Array[]): void {
    if (this.#socket === undefined || messages.length === 0) return;
    try {
      this.#socket.send(transaction(messages));
      this.#socket.receive();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.close();
    this.#failure = netfilterProblem(error);
    this.#onFailure(this.#failure);
  }
}

/** Takes as many changes as one message has room for, and counts them as written. */
function takeChanges({ written, waiting }: KnownSet): Parameters<typeof elementMessages>[2] {
  const [deleted, added] = [[] as SetElement[], [] as SetElement[]];
  for (const [key, { element, isWanted }] of waiting.entries().take(maxElements)) {
    waiting.delete(key);
    const value = isWanted ? hex(element.value) : undefined;
    if (written.get(key) === value) continue;
    if (written.delete(key)) deleted.push(element);
    if (value === undefined) continue;
    written.set(key, value);
    added.push(element);
  }
  return { deleted, added };
}

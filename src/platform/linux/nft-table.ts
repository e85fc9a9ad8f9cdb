/**
 * A table of nftables that this process writes. Changes are gathered, and `commit` applies them together. After an error the
 * table is removed, so that no outdated rule stays in force.
 */
import { hash } from "node:crypto";
import {
  chainMessage,
  chainRemovalMessage,
  copyGuard,
  elementMessages,
  elementsRequest,
  flushMessage,
  type NftRule,
  removalMessages,
  ruleMessages,
  rulesRequest,
  type SetElement,
  type TableLayout,
  tableMessages,
  type TableName,
  tableRequest,
  transaction,
} from "../../protocols/netfilter/index.ts";
import {
  attributeIn,
  bodyOf,
  type NetfilterProblem,
  netfilterProblem,
  NetfilterSocket,
} from "./netfilter-socket.ts";
import { attributesIn, netlinkMessagesIn } from "./netlink-messages.ts";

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

export interface ElementCounts {
  readonly packets: bigint;
  readonly bytes: bigint;
}

export class NftTable {
  #layout: TableLayout;
  readonly #onFailure: (problem: NetfilterProblem) => void;
  readonly #sets = new Map<string, KnownSet>();
  /** The digests of the rules that the kernel has, by chain. */
  readonly #chains = new Map<string, string>();
  /** The messages with the new rules, by chain. Undefined: the chain is to be deleted. */
  readonly #waitingChains = new Map<string, Buffer | undefined>();
  readonly #waitingTimeouts = new Map<string, readonly SetElement[]>();
  /** Answers to requests must not mix with those to a transaction that is under way. */
  #sockets: Readonly<Record<"writing" | "reading", NetfilterSocket>> | undefined;
  /** The next transaction creates the table. */
  #isNew = true;
  /** The kernel's number of the table. Undefined: it is not there yet. */
  #handle: string | undefined;
  #isCommitDue = false;
  /** The transaction that is under way, and the one that waits for it. */
  #running: Promise<void> | undefined;
  #queued: Promise<void> | undefined;
  #failure: NetfilterProblem | undefined;

  /** The first commit creates it. `onFailure` is called once at most. From then on the table does nothing. */
  constructor(layout: TableLayout, onFailure: (problem: NetfilterProblem) => void) {
    this.#layout = layout;
    this.#onFailure = onFailure;
    let writing: NetfilterSocket | undefined;
    try {
      writing = new NetfilterSocket();
      this.#sockets = { writing, reading: new NetfilterSocket() };
    } catch (error) {
      writing?.close();
      this.#fail(error);
    }
  }

  get failure(): NetfilterProblem | undefined {
    return this.#failure;
  }

  /** Whether another program has removed, emptied or replaced the table, or has loaded a saved one into it. */
  get isLost(): boolean {
    const [table, socket, handle] = [this.#layout, this.#sockets?.reading, this.#handle];
    if (socket === undefined || handle === undefined) return false;
    return handleOf(table, socket) !== handle || guardOf(table, socket) !== "original";
  }

  /** Begins with an empty table, whose layout `replaces`. The old one stays in force until the next commit. */
  reset(layout: TableLayout): void {
    this.#layout = layout;
    this.#forget();
  }

  /** Replaces the rules of these chains, if they differ. A chain that does not exist is created. */
  setRules(byChain: Readonly<Record<string, readonly NftRule[]>>): void {
    if (this.#sockets === undefined) return;
    for (const [chain, rules] of Object.entries(byChain))
      this.#waitingChains.set(chain, Buffer.concat(ruleMessages(this.#layout, chain, rules)));
  }

  deleteChain(chain: string): void {
    if (this.#chains.has(chain)) this.#waitingChains.set(chain, undefined);
    else this.#waitingChains.delete(chain);
  }

  setElement(set: string, element: SetElement): void {
    this.#change(set, { element, isWanted: true });
  }

  deleteElement(set: string, element: SetElement): void {
    this.#change(set, { element, isWanted: false });
  }

  /** Replaces all elements of a set with timeouts. */
  setTimed(set: string, keys: readonly Uint8Array[], timeoutMs: number): void {
    this.#waitingTimeouts.set(
      set,
      keys.map((key) => ({ key, timeoutMs })),
    );
  }

  /**
   * Resolves when the kernel has the changes, or the table has failed. All commits that are made during one transaction share
   * the next one, so a slow kernel gets fewer of them.
   */
  commit(): Promise<void> {
    this.#isCommitDue = true;
    return this.#flush();
  }

  /** The packets that the counter at the end of the first rule of a chain with a hook has seen. Throws `SystemCallError`. */
  counted(chain: string): number {
    // NFTA_RULE_EXPRESSIONS, the last NFTA_LIST_ELEM, NFTA_EXPR_DATA
    const [, afterGuard] = Array.from(this.#list(rulesRequest(this.#layout, chain)), (body) =>
      countsIn(attributeIn(body, 4, 1, 2)),
    );
    return Number(afterGuard?.packets ?? 0);
  }

  /** The counters of a set's elements, by their keys in hexadecimal. Throws `SystemCallError`. */
  countedElements(set: string): Map<string, ElementCounts> {
    // NFTA_SET_ELEM_LIST_ELEMENTS; in each NFTA_SET_ELEM_KEY and NFTA_SET_ELEM_EXPR
    const elements = this.#list(elementsRequest(this.#layout, set)).flatMap((body) =>
      attributesIn(attributeIn(body, 3) ?? Buffer.alloc(0)),
    );
    return new Map(
      elements.map(([, one]) => [hex(attributeIn(one, 1, 1)), countsIn(attributeIn(one, 7, 2))]),
    );
  }

  /** A lasting table stays. */
  close(): void {
    for (const socket of Object.values(this.#sockets ?? {})) socket.close();
    this.#sockets = undefined;
    this.#forget();
  }

  remove(): void {
    this.close();
    if (this.#layout.replaces) removeNftTable(this.#layout);
  }

  #list(request: Uint8Array): IteratorObject<Buffer> {
    const socket = this.#handle === undefined ? undefined : this.#sockets?.reading;
    return socket === undefined ? [].values() : list(request, socket);
  }

  #forget(): void {
    [this.#isNew, this.#isCommitDue, this.#handle] = [true, false, undefined];
    for (const known of [this.#sets, this.#chains, this.#waitingChains, this.#waitingTimeouts])
      known.clear();
  }

  #flush(): Promise<void> {
    if (this.#running !== undefined) {
      return (this.#queued ??= this.#running.then(() => {
        this.#queued = undefined;
        return this.#flush();
      }));
    }
    const messages = this.#isCommitDue && this.#sockets ? this.#takeMessages() : [];
    this.#isCommitDue = false;
    if (messages.length === 0) return Promise.resolve();
    return (this.#running = this.#transact(Buffer.concat(transaction(messages))));
  }

  async #transact(messages: Buffer): Promise<void> {
    const { writing, reading } = this.#sockets!;
    const error = await writing.transact(messages).catch((refusal: unknown) => refusal);
    this.#running = undefined;
    // It was reset or closed meanwhile, and its name may stand for another table by now.
    if (this.#isNew && this.#layout.replaces) return;
    if (error === undefined) this.#handle ??= handleOf(this.#layout, reading) ?? "removed";
    else if (!this.#layout.isLasting || !this.isLost) this.#fail(error);
  }

  #change(name: string, change: ElementChange): void {
    if (this.#sockets === undefined) return;
    const set = this.#sets.get(name) ?? { written: new Map(), waiting: new Map() };
    this.#sets.set(name, set);
    set.waiting.set(hex(change.element.key), change);
  }

  /** A chain exists before anything jumps to it, and is deleted when nothing does. */
  #takeMessages(): Uint8Array[] {
    const table = this.#layout;
    const removal = table.replaces ? removalMessages(table) : [];
    const creation = this.#isNew ? [...removal, ...tableMessages(table)] : [];
    this.#isNew = false;
    const { created, rules, deleted } = this.#takeChains();
    const elements = [...this.#sets].flatMap(([name, set]) =>
      elementMessages(table, name, takeChanges(set)),
    );
    const timed = [...this.#waitingTimeouts].flatMap(([name, added]) => [
      flushMessage(table, name),
      ...elementMessages(table, name, { deleted: [], added }),
    ]);
    this.#waitingTimeouts.clear();
    return [creation, created, rules, elements, timed, deleted].flat();
  }

  #takeChains(): Record<"created" | "rules" | "deleted", Uint8Array[]> {
    const table = this.#layout;
    const [created, rules, deleted] = [[], [], []] as [Uint8Array[], Uint8Array[], Uint8Array[]];
    for (const [chain, messages] of this.#waitingChains) {
      if (messages === undefined) {
        this.#chains.delete(chain);
        deleted.push(chainRemovalMessage(table, chain));
        continue;
      }
      const [before, digest] = [this.#chains.get(chain), hash("sha1", messages, "base64")];
      if (before === undefined && !(chain in table.chains))
        created.push(chainMessage(table, chain));
      if (before !== digest) rules.push(messages);
      this.#chains.set(chain, digest);
    }
    this.#waitingChains.clear();
    return { created, rules, deleted };
  }

  #fail(error: unknown): void {
    this.remove();
    this.#failure = netfilterProblem(error);
    this.#onFailure(this.#failure);
  }
}

/** Takes the changes, and counts them as written. */
function takeChanges({ written, waiting }: KnownSet): Parameters<typeof elementMessages>[2] {
  const [deleted, added] = [[] as SetElement[], [] as SetElement[]];
  for (const [key, { element, isWanted }] of waiting) {
    const value = isWanted ? (element.chain ?? hex(element.value)) : undefined;
    if (written.get(key) === value) continue;
    if (written.delete(key)) deleted.push(element);
    if (value === undefined) continue;
    written.set(key, value);
    added.push(element);
  }
  waiting.clear();
  return { deleted, added };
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
    return answer && hex(attributeIn(bodyOf(answer), 4));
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

/** Removes a lasting table, if there is one, after the transactions that were begun before. */
export function removeNftTable(table: TableName): void {
  const removal = Buffer.concat(transaction(removalMessages(table)));
  void withSocket((socket) => socket.transact(removal))?.catch(() => undefined);
}

/**
 * Parses the answer to a list while it arrives, a few objects at a time. A page of nodes can have tens of megabytes, and
 * parsing it in one piece would hold up heartbeats (K8S-21).
 *
 * All objects of a list begin alike, so the borders between them are guessed, and JSON.parse proves each guess: text that begins
 * at a border is valid between brackets only if it ends at one too. Text without such borders is parsed at the end.
 */

/** About a millisecond of parsing. */
export const pieceBytes = 64 * 1024;

const itemsKey = '"items":[';

export class ListParser {
  readonly #parse: (text: string) => unknown;
  readonly #items: unknown[] = [];
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  #tryAtBytes = pieceBytes;
  /** The text before the first object, and the bytes with which each further object begins. */
  #shape: { readonly head: string; readonly border: string } | undefined;

  constructor(parse: (text: string) => unknown) {
    this.#parse = parse;
  }

  /** Takes the next bytes. Returns whether that took work, after which the caller should let others have a turn. */
  push(chunk: Buffer): boolean {
    this.#pending.push(chunk);
    this.#pendingBytes += chunk.length;
    if (this.#pendingBytes < this.#tryAtBytes) return false;
    const rest = this.#takeObjects(this.#takeHead(Buffer.concat(this.#pending)));
    this.#pending = [rest];
    this.#pendingBytes = rest.length;
    // Doubling keeps the work linear if guesses fail.
    this.#tryAtBytes = Math.max(pieceBytes, rest.length * 2);
    return true;
  }

  /** The text without the objects that were parsed already. */
  get rest(): string {
    return (this.#shape?.head ?? "") + Buffer.concat(this.#pending).toString();
  }

  /** The whole answer. Throws if it is no JSON. */
  end(): unknown {
    const answer = this.#parse(this.rest) as { items?: unknown };
    if (this.#items.length === 0) return answer;
    return { ...answer, items: this.#items.concat(answer.items) };
  }

  #takeHead(bytes: Buffer): Buffer {
    if (this.#shape !== undefined) return bytes;
    const first = bytes.indexOf(itemsKey) + itemsKey.length;
    if (first < itemsKey.length) return bytes;
    const head = bytes.toString("utf8", 0, first);
    const start = bytes.toString("utf8", first, first + 200);
    const [begin] = /^\{(?:"\w+":"[^"]*",)*"\w+":/.exec(start) ?? [];
    if (begin === undefined || this.#tryParse(`${head}]}`) === undefined) return bytes;
    this.#shape = { head, border: `,${begin}` };
    return bytes.subarray(first);
  }

  #takeObjects(bytes: Buffer): Buffer {
    const end = this.#shape === undefined ? -1 : bytes.lastIndexOf(this.#shape.border);
    const objects = end > 0 ? this.#tryParse(`[${bytes.toString("utf8", 0, end)}]`) : undefined;
    if (!Array.isArray(objects)) return bytes;
    for (const object of objects) this.#items.push(object);
    return bytes.subarray(end + 1);
  }

  #tryParse(text: string): unknown {
    try {
      return this.#parse(text);
    } catch {
      return undefined;
    }
  }
}

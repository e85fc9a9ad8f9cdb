/** One table of nftables as a kernel would have it after the messages of transactions, for tests without root. */
import assert from "node:assert/strict";
import { attributeIn, bodyOf } from "../../src/platform/linux/netfilter-socket.ts";
import { attributesIn, netlinkMessagesIn } from "../../src/platform/linux/netlink-messages.ts";
import { addressFromBytes, formatAddress } from "../../src/protocols/ip/index.ts";
import { hexOf, type WantedTable } from "../../src/protocols/netfilter/index.ts";

const textIn = (body: Buffer, type: number): string => String(attributeIn(body, type)).slice(0, -1);

export class FakeTable {
  /** Undefined: there is no table. */
  handle: number | undefined;
  /** The expressions of each rule. */
  readonly chains = new Map<string, Buffer[]>();
  /** The attributes of each element, by its key in hexadecimal. */
  readonly sets = new Map<string, Map<string, Buffer>>();
  /** How many tables there have been. */
  created = 0;

  /** Throws where a kernel refuses. */
  apply(messages: readonly Uint8Array[]): void {
    for (const message of netlinkMessagesIn(Buffer.concat(messages))) {
      const type = message[4]!;
      const isExclusive = (message.readUInt16LE(6) & 0x200) !== 0;
      if (type === 0) {
        assert.ok(!isExclusive || this.handle === undefined, "EEXIST");
        this.handle ??= isExclusive ? ++this.created : 0;
        continue;
      }
      assert.notEqual(this.handle, undefined, "ENOENT");
      this.#change(type, bodyOf(message));
    }
  }

  /** Does what a keeper would. */
  write(wanted: WantedTable | undefined): void {
    if (wanted === undefined) this.remove();
    else this.apply(wanted.takeMessages());
  }

  remove(): void {
    this.handle = undefined;
    this.chains.clear();
    this.sets.clear();
  }

  /** The addresses with which the keys of a set begin, sorted. */
  addressesIn(set: string, bytes = 4): string[] {
    const keys = [...(this.sets.get(set)?.keys() ?? [])];
    return keys
      .map((key) => formatAddress(addressFromBytes(Buffer.from(key, "hex").subarray(0, bytes))!))
      .sort();
  }

  /** Whether a rule of the chain has these bytes, such as the name of a statement or chain. */
  mentions(chain: string, bytes: string | Uint8Array): boolean {
    return this.chains.get(chain)?.some((rule) => rule.includes(bytes)) === true;
  }

  #change(type: number, body: Buffer): void {
    const name = textIn(body, type === 3 || type === 5 ? 3 : 2);
    if (type === 2) this.remove();
    if (type === 3) this.chains.set(name, this.chains.get(name) ?? []);
    if (type === 5) assert.ok(this.chains.delete(name), `ENOENT: ${name}`);
    if (type === 6) this.chains.get(name)!.push(attributeIn(body, 4)!);
    if (type === 8) this.chains.get(name)!.length = 0;
    if (type === 9) this.sets.set(name, new Map());
    if (type === 12 || type === 14)
      this.#changeElements(this.sets.get(name)!, type === 12, attributeIn(body, 3));
  }

  #changeElements(set: Map<string, Buffer>, isAdded: boolean, list: Buffer | undefined): void {
    if (list === undefined) return set.clear();
    for (const [, element] of attributesIn(list)) {
      const key = hexOf(attributeIn(element, 1, 1));
      assert.equal(set.delete(key), !isAdded, `${isAdded ? "EEXIST" : "ENOENT"}: ${key}`);
      if (isAdded) set.set(key, element);
    }
  }
}

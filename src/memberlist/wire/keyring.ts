/**
 * The keys of a speaker while the secret changes (ML-190 to ML-192). Speakers get a new secret at different times, so each
 * peer gets its packets in the key that it used last.
 */

/** The keys of one secret: the first one encrypts, and all decrypt (ML-55). */
export type SecretKeys = readonly Uint8Array[];

/** Peers beyond this number are forgotten, oldest first. Recorded packets can be sent again from any address. */
const maxPeers = 8192;

export class Keyring {
  #sendable: readonly SecretKeys[] = [];
  #accepted: SecretKeys = [];
  /** Address -> the key of its last message. */
  readonly #heard = new Map<string, Uint8Array>();

  /** Without keys gossip is plain text. */
  constructor(keys: SecretKeys) {
    this.set(keys.length === 0 ? [] : [keys]);
  }

  static of(keys: SecretKeys | Keyring): Keyring {
    return keys instanceof Keyring ? keys : new Keyring(keys);
  }

  /** The length of the key that encrypts; 0: plain text. */
  get bits(): number {
    return (this.#accepted[0]?.length ?? 0) * 8;
  }

  /** `sendable` begins with the current secret. The keys of `fading` only decrypt. */
  set(sendable: readonly SecretKeys[], fading: readonly SecretKeys[] = []): void {
    this.#sendable = sendable;
    this.#accepted = [...sendable, ...fading].flat();
    for (const [address, key] of this.#heard) {
      const same = this.#accepted.find((one) => Buffer.compare(one, key) === 0);
      if (same === undefined) this.#heard.delete(address);
      else this.#heard.set(address, same);
    }
  }

  /** All keys that decrypt, the likely one first. */
  keysFrom(address: string): SecretKeys {
    const last = this.#heard.get(peerOf(address));
    if (last === undefined || last === this.#accepted[0]) return this.#accepted;
    return [last, ...this.#accepted.filter((key) => key !== last)];
  }

  /** Notes that `key`, which is one of `keysFrom`, decrypted a message from this address. */
  heard(address: string, key: Uint8Array): void {
    const peer = peerOf(address);
    if (this.#heard.get(peer) === key) return;
    if (this.#heard.size >= maxPeers) this.#heard.delete(this.#heard.keys().next().value!);
    this.#heard.set(peer, key);
  }

  /** The secrets in which a packet goes to this address: all of them until the peer has shown which one it has. */
  secretsTo(address: string): readonly SecretKeys[] {
    if (this.#sendable.length === 0) return plainText;
    if (this.#sendable.length === 1) return this.#sendable;
    const last = this.#heard.get(peerOf(address));
    if (last === undefined) return this.#sendable;
    return [this.#sendable.find((keys) => keys.includes(last)) ?? this.#sendable[0]!];
  }
}

const plainText: readonly SecretKeys[] = [[]];

/** A socket that listens on all addresses shows IPv4 peers in this form. */
function peerOf(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}

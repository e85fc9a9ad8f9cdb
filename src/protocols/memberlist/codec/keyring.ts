/**
 * The keys of a speaker while the secret changes (ML-190 to ML-192). Speakers get a new secret at different times, so each
 * peer gets its packets in the key that it used last.
 */

/** The keys of one secret: the first one encrypts, and all decrypt (ML-55). */
export type SecretKeys = readonly Uint8Array[];

interface Peer {
  /** The key of its last message. */
  readonly key: Uint8Array;
  /** Whether it began to use that key while it was the current one. Others cannot keep a former key alive. */
  readonly isOfItsTime: boolean;
  /** Whether it was heard since the keys were last set. */
  isHeard: boolean;
}

/** Peers beyond this number are forgotten, oldest first. Recorded packets can be sent again from any address. */
const maxPeers = 8192;

export class Keyring {
  #sendable: readonly SecretKeys[] = [];
  #fading: readonly SecretKeys[] = [];
  #accepted: SecretKeys = [];
  /** By address. */
  readonly #peers = new Map<string, Peer>();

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

  /** `sendable` begins with the current secret. Peers that use a secret of `fading` are led to the current one. */
  set(sendable: readonly SecretKeys[], fading: readonly SecretKeys[] = []): void {
    this.#sendable = sendable;
    this.#fading = fading;
    this.#accepted = [...sendable, ...fading].flat();
    for (const [address, peer] of this.#peers) {
      const key = this.#accepted.find((key) => Buffer.compare(key, peer.key) === 0);
      if (key === undefined) this.#peers.delete(address);
      else this.#peers.set(address, { ...peer, key, isHeard: false });
    }
  }

  /** All keys that decrypt, the likely one first. */
  keysFrom(address: string): SecretKeys {
    const last = this.#peers.get(peerOf(address))?.key;
    if (last === undefined || last === this.#accepted[0]) return this.#accepted;
    return [last, ...this.#accepted.filter((key) => key !== last)];
  }

  /** Notes that `key`, which is one of `keysFrom`, decrypted a message from this address. */
  heard(address: string, key: Uint8Array): void {
    const known = this.#peers.get(peerOf(address));
    if (known?.key === key) {
      known.isHeard = true;
      return;
    }
    if (this.#peers.size >= maxPeers) this.#peers.delete(this.#peers.keys().next().value!);
    const isOfItsTime = this.#sendable[0]?.includes(key) === true;
    this.#peers.set(peerOf(address), { key, isOfItsTime, isHeard: true });
  }

  /** The addresses of the peers that stay with a fading secret, as those do that read their key only once. */
  stayingWith(keys: SecretKeys): string[] {
    const stays = ({ key, isOfItsTime, isHeard }: Peer): boolean =>
      isOfItsTime && isHeard && keys.some((known) => Buffer.compare(known, key) === 0);
    return [...this.#peers].flatMap(([address, peer]) => (stays(peer) ? address : []));
  }

  /** The secrets in which a packet goes to this address: all of them until the peer has shown which one it has. */
  secretsTo(address: string): readonly SecretKeys[] {
    if (this.#sendable.length === 0) return plainText;
    if (this.#sendable.length + this.#fading.length === 1) return this.#sendable;
    const peer = this.#peers.get(peerOf(address));
    if (peer === undefined) return this.#sendable;
    const isUsed = (keys: SecretKeys): boolean => keys.includes(peer.key);
    const used = this.#sendable.find(isUsed);
    if (used !== undefined) return [used];
    // The current secret comes last, so a peer that has both goes on with it.
    return [...(peer.isOfItsTime ? this.#fading.filter(isUsed) : []), this.#sendable[0]!];
  }
}

const plainText: readonly SecretKeys[] = [[]];

/** A socket that listens on all addresses shows IPv4 peers in this form. */
function peerOf(address: string): string {
  return address.startsWith("::ffff:") ? address.slice("::ffff:".length) : address;
}

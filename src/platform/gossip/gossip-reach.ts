/**
 * Asks other speakers directly whether gossip reaches them, over UDP and over TCP. The ring does not show this: a member
 * that answers only through other members counts as alive. The requests are pings of memberlist, which every speaker
 * answers, also MetalLB's.
 */

import { randomBytes, randomInt } from "node:crypto";
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { connect, isIPv6 } from "node:net";
import {
  decodePacket,
  encodeMessage,
  encodePacket,
  encodeStream,
  Keyring,
  type ProblemReason,
  type SecretKeys,
  type SocketAddress,
  StreamReader,
} from "../../protocols/memberlist/index.ts";
import type { SpeakerReach } from "../../model/speaker-api/index.ts";
import { isOwnSendError } from "../process/index.ts";

export interface GossipReachOptions {
  /** The address from which this speaker sends. */
  readonly from: string;
  /** As in `GossipSocketOptions`. */
  readonly keys: SecretKeys | Keyring;
  readonly verifiesIncoming: boolean;
  readonly verifiesOutgoing: boolean;
  /** How long a speaker may take to answer. */
  readonly withinMs?: number;
}

/** A single lost packet must not count as a closed port. */
const tries = 3;

/** In the order of `peers`, without those to which this speaker could not send. Never rejects. */
export async function checkGossipReach(
  peers: readonly SocketAddress[],
  options: GossipReachOptions,
): Promise<readonly SpeakerReach[]> {
  if (peers.length === 0) return [];
  const [answered, accepted] = await Promise.all([
    pingAll(peers, options),
    Promise.all(peers.map((peer) => pingOverTcp(peer, options))),
  ]);
  return peers.flatMap(({ address }, index) => {
    const { isAccepted: tcp, isSent } = accepted[index]!;
    return answered && isSent ? { address, udp: answered.has(index), tcp } : [];
  });
}

/** The positions of the peers that answer over UDP. Undefined: no packet can be sent from this address. */
async function pingAll(
  peers: readonly SocketAddress[],
  options: GossipReachOptions,
): Promise<ReadonlySet<number> | undefined> {
  const { from, withinMs = 1500 } = options;
  const keyring = Keyring.of(options.keys);
  const answered = new Set<number>();
  const socket = createSocket(isIPv6(from) ? "udp6" : "udp4");
  // An address that cannot be reached at all is one more speaker without an answer.
  socket.on("error", () => undefined);
  const firstSeqNo = randomInt(2 ** 31);
  const packets = peers.map(({ address }, index) => {
    const ping = encodeMessage({ kind: "ping", seqNo: firstSeqNo + index, node: "" });
    return keyring
      .secretsTo(address)
      .flatMap((keys) =>
        encodePacket([ping], { ...encodingOf(keys, options), withChecksum: false }),
      );
  });
  const done = Promise.withResolvers<void>();
  socket.on("message", (bytes, { address }) => {
    const keys = keyring.keysFrom(address);
    for (const message of decodePacket(bytes, { ...options, keys }).messages) {
      const index = message.kind === "ack" ? message.seqNo - firstSeqNo : -1;
      if (index >= 0 && index < peers.length) answered.add(index);
    }
    if (answered.size === peers.length) done.resolve();
  });
  const send = (): void => {
    for (const [index, { address, port }] of peers.entries()) {
      if (answered.has(index)) continue;
      for (const packet of packets[index]!) socket.send(packet, port, address, () => undefined);
    }
  };
  const end = setTimeout(done.resolve, withinMs);
  const repeat = setInterval(send, withinMs / (tries + 1));
  try {
    await bound(socket, from);
    send();
    await done.promise;
  } catch {
    return undefined;
  } finally {
    clearTimeout(end);
    clearInterval(repeat);
    socket.close();
  }
  return answered;
}

function bound(socket: UdpSocket, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once("error", reject);
    socket.bind({ address, port: 0 }, resolve);
  });
}

/** `silent`: no speaker answers. */
export type KeyAnswer = "same-key" | "other-key" | "silent";

/** Reasons that mean another secret, or none, on one of the two sides. */
export const ofOtherSecrets: ReadonlySet<string> = new Set<ProblemReason>([
  "decrypt-failed",
  "not-encrypted",
  "unexpectedly-encrypted",
]);

/** Whether this speaker can read the answers of another one. Never rejects. */
export async function checkGossipKey(
  peer: SocketAddress,
  options: GossipReachOptions,
): Promise<KeyAnswer> {
  return (await pingOverTcp(peer, options)).answer;
}

/**
 * Whether the speaker accepts a connection. It gets a ping on it, as MetalLB's speakers log connections without a
 * message as errors.
 */
function pingOverTcp(
  { address, port }: SocketAddress,
  options: GossipReachOptions,
): Promise<{ readonly isSent: boolean; readonly isAccepted: boolean; readonly answer: KeyAnswer }> {
  const { from, withinMs = 1500 } = options;
  const keyring = Keyring.of(options.keys);
  return new Promise((resolve) => {
    let isSent = true;
    let isAccepted = false;
    const end = (answer: KeyAnswer = "silent"): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ isSent, isAccepted, answer });
    };
    const timer = setTimeout(end, withinMs);
    const socket = connect({ host: address, port, localAddress: from });
    socket.once("connect", () => {
      isAccepted = true;
      const ping = { kind: "ping", seqNo: 0, node: "" } as const;
      socket.write(encodeStream(ping, encodingOf(keyring.secretsTo(address)[0]!, options)));
    });
    const reader = new StreamReader({
      ...options,
      keys: keyring.keysFrom(address),
      isAnswer: true,
    });
    socket.on("data", (chunk) => {
      const read = reader.push(chunk as Buffer);
      if (read.kind === "message") end("same-key");
      if (read.kind === "failed") end(ofOtherSecrets.has(read.reason) ? "other-key" : "silent");
    });
    socket.once("error", (error) => (isSent = !isOwnSendError(error)));
    for (const event of ["error", "close"]) socket.once(event, () => end());
  });
}

function encodingOf(keys: SecretKeys, { verifiesOutgoing }: GossipReachOptions) {
  const nonce = (length: number): Uint8Array => randomBytes(length);
  return { keys: verifiesOutgoing ? keys : [], compresses: false, nonce };
}

/** The messages of memberlist as values (ML-26a..l). Their byte fields are copies and do not point into a packet. */

interface Source {
  /** The address for the answer, if it is not the sender of the packet (ML-86). */
  readonly sourceAddr?: Uint8Array;
  readonly sourcePort?: number;
  readonly sourceNode?: string;
}

export interface Ping extends Source {
  readonly kind: "ping";
  readonly seqNo: number;
  readonly node: string;
}

export interface IndirectPing extends Source {
  readonly kind: "indirect-ping";
  readonly seqNo: number;
  /** 4 or 16 bytes (ML-27b). */
  readonly target: Uint8Array;
  /** 0 means the port of the receiver (ML-87). */
  readonly port: number;
  readonly node: string;
  readonly nack: boolean;
}

export interface Ack {
  readonly kind: "ack";
  readonly seqNo: number;
  readonly payload?: Uint8Array;
}

export interface Nack {
  readonly kind: "nack";
  readonly seqNo: number;
}

/** Reports that a member is suspect or dead. If `from` equals `node`, the member has left (ML-102). */
export interface SuspectOrDead {
  readonly kind: "suspect" | "dead";
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}

export interface Alive {
  readonly kind: "alive";
  readonly incarnation: number;
  readonly node: string;
  readonly addr: Uint8Array;
  readonly port: number;
  /** Empty if the peer sent none (ML-20). */
  readonly meta: Uint8Array;
  /** pmin, pmax, pcur, dmin, dmax, dcur (ML-27c), or whatever a peer sent instead. */
  readonly vsn: Uint8Array;
}

export interface UserMessage {
  readonly kind: "user";
  readonly payload: Uint8Array;
}

/** A member of an exchanged table. `state` is 0 for alive, 1 suspect, 2 dead, 3 left (ML-15); others are kept. */
export interface PushPullNode {
  readonly name: string;
  readonly addr: Uint8Array;
  /** 0 means the port of the receiver (ML-72). */
  readonly port: number;
  readonly meta: Uint8Array;
  readonly incarnation: number;
  readonly state: number;
  readonly vsn: Uint8Array;
}

export interface PushPull {
  readonly kind: "push-pull";
  readonly isJoin: boolean;
  readonly nodes: readonly PushPullNode[];
  readonly userState: Uint8Array;
}

/** The answer to a stream that could not be decoded (ML-75). */
export interface ErrorAnswer {
  readonly kind: "error";
  readonly error: string;
}

export interface UserStream {
  readonly kind: "user-stream";
  readonly payload: Uint8Array;
}

export type PacketMessage = Ping | IndirectPing | Ack | Nack | SuspectOrDead | Alive | UserMessage;
export type StreamMessage = Ping | Ack | PushPull | ErrorAnswer | UserStream;
export type Message = PacketMessage | StreamMessage;

/** The first byte of messages and layers. */
export const messageType = {
  ping: 0,
  indirectPing: 1,
  ack: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  compound: 7,
  user: 8,
  compress: 9,
  encrypt: 10,
  nack: 11,
  checksum: 12,
  error: 13,
  label: 244,
} as const;

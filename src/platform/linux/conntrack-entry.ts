/**
 * Reads an entry of conntrack where it lies in a datagram, with the numbers of nfnetlink_conntrack.h. Most entries of a
 * list concern nobody, so nothing is decoded or copied before somebody asks for it.
 */
import type { Family, IpAddress } from "../../protocols/ip/index.ts";

const CTA_TUPLE_ORIG = 1;
const CTA_TUPLE_REPLY = 2;
const CTA_STATUS = 3;
const CTA_PROTOINFO = 4;
const CTA_TIMEOUT = 7;
const CTA_ID = 12;
const CTA_TUPLE_IP = 1;
const CTA_TUPLE_PROTO = 2;
/** Those of netlink and of netfilter. */
const headerBytes = 20;
/** IPCTNL_MSG_CT_DELETE of the subsystem 1, and NLM_F_REQUEST. */
const deletionTypeAndFlags = 0x1_0102;
/** No attribute begins there. */
const absent = 0;

export type ConnectionEnd = "source" | "destination";
/** `original`: as the client sends it, before any NAT. */
type Direction = "original" | "reply";

export class ConntrackEntry {
  readonly family: Family;
  readonly #view: DataView;
  /** By type: where the attribute begins. */
  readonly #starts = new Uint16Array(CTA_ID + 1);
  #start = 0;

  constructor(datagram: Uint8Array, family: Family) {
    this.#view = new DataView(datagram.buffer, datagram.byteOffset, datagram.length);
    this.family = family;
  }

  /** Becomes the message that lies there. False if that is no entry of this family. */
  moveTo(start: number, end: number): boolean {
    const [view, starts] = [this.#view, this.#starts];
    this.#start = start;
    for (let type = 0; type <= CTA_ID; type++) starts[type] = absent;
    for (let at = start + headerBytes; at + 4 <= end;) {
      const length = view.getUint16(at, true);
      if (length < 4 || at + length > end) break;
      const type = view.getUint16(at + 2, true) & 0x3fff;
      if (type <= CTA_ID) starts[type] = at;
      at += (length + 3) & ~3;
    }
    return this.#addressAt("original", "source") !== absent;
  }

  get status(): number {
    return this.#number(CTA_STATUS) ?? 0;
  }

  get secondsLeft(): number | undefined {
    return this.#number(CTA_TIMEOUT);
  }

  /** CTA_PROTO_NUM */
  get protocol(): number {
    return this.#byte(this.#inside(this.#inside(this.#tuple("original"), CTA_TUPLE_PROTO), 1));
  }

  /** CTA_PROTOINFO_TCP, and in it CTA_PROTOINFO_TCP_STATE. 0 for other protocols. */
  get tcpState(): number {
    return this.#byte(this.#inside(this.#inside(this.#starts[CTA_PROTOINFO]!, 1), 1));
  }

  address(direction: Direction, end: ConnectionEnd): IpAddress {
    return { family: this.family, value: this.addressValue(direction, end) };
  }

  addressValue(direction: Direction, end: ConnectionEnd): bigint {
    const [view, at] = [this.#view, this.#addressAt(direction, end)];
    if (at === absent) return 0n;
    if (this.family === 4) return BigInt(view.getUint32(at + 4));
    return (view.getBigUint64(at + 4) << 64n) | view.getBigUint64(at + 12);
  }

  /** CTA_PROTO_SRC_PORT or CTA_PROTO_DST_PORT */
  port(direction: Direction, end: ConnectionEnd): number {
    const ports = this.#inside(this.#tuple(direction), CTA_TUPLE_PROTO);
    const at = this.#inside(ports, end === "source" ? 2 : 3);
    return at === absent ? 0 : this.#view.getUint16(at + 4);
  }

  /**
   * Writes the request to remove this entry, which is shorter than the entry, and returns where it ends. It always has the
   * tuple that `moveTo` has found, as a request without one would empty the table.
   */
  writeDeletion(to: DataView, start: number): number {
    if (this.#starts[CTA_ID] === absent) return start;
    const end = this.#copy(CTA_ID, to, this.#copy(CTA_TUPLE_ORIG, to, start + headerBytes));
    to.setUint32(start, end - start, true);
    to.setUint32(start + 4, deletionTypeAndFlags, true);
    // No sequence number and no port, and the entry's own family.
    to.setBigUint64(start + 8, 0n);
    to.setUint32(start + 16, this.#view.getUint8(this.#start + 16), true);
    return end;
  }

  #copy(type: number, to: DataView, start: number): number {
    const from = this.#starts[type]!;
    const length = (this.#view.getUint16(from, true) + 3) & ~3;
    for (let at = 0; at < length; at += 4) to.setInt32(start + at, this.#view.getInt32(from + at));
    return start + length;
  }

  #tuple(direction: Direction): number {
    return this.#starts[direction === "original" ? CTA_TUPLE_ORIG : CTA_TUPLE_REPLY]!;
  }

  /** CTA_IP_V4_SRC, CTA_IP_V4_DST, CTA_IP_V6_SRC or CTA_IP_V6_DST */
  #addressAt(direction: Direction, end: ConnectionEnd): number {
    const type = (this.family === 4 ? 1 : 3) + (end === "source" ? 0 : 1);
    return this.#inside(this.#inside(this.#tuple(direction), CTA_TUPLE_IP), type);
  }

  #inside(outer: number, type: number): number {
    if (outer === absent) return absent;
    const end = outer + this.#view.getUint16(outer, true);
    for (let at = outer + 4; at + 4 <= end;) {
      const length = this.#view.getUint16(at, true);
      if (length < 4 || at + length > end) break;
      if ((this.#view.getUint16(at + 2, true) & 0x3fff) === type) return at;
      at += (length + 3) & ~3;
    }
    return absent;
  }

  #byte(at: number): number {
    return at === absent ? 0 : this.#view.getUint8(at + 4);
  }

  #number(type: number): number | undefined {
    const at = this.#starts[type]!;
    return at === absent ? undefined : this.#view.getUint32(at + 4);
  }
}

/** Encodes and decodes the OPEN message (RFC 4271, section 4.2; RFC 9072). */
import { readUint16 } from "../../base/index.ts";
import { addressBytes, addressFromBytes, type IpAddress } from "../ip/index.ts";
import { ByteWriter } from "./byte-writer.ts";
import { type Capabilities, decodeCapabilities, encodeCapabilities } from "./capabilities.ts";
import { encodeBgpMessage, notice, type Notice } from "./message.ts";

export interface Open {
  readonly asn: number;
  readonly holdSeconds: number;
  readonly routerId: IpAddress;
  readonly capabilities: Capabilities;
}

/** Stands for AS numbers that do not fit in two octets (RFC 6793). */
export const asTrans = 23_456;
const version = 4;
const capabilitiesParameter = 2;
const extendedLength = 255;

export interface OpenOptions {
  /** Codes of capabilities that the peer refused. */
  readonly refused?: ReadonlySet<number>;
  /** The peer refuses all optional parameters. */
  readonly isPlain?: boolean;
}

export function encodeOpen(open: Open, { refused, isPlain = false }: OpenOptions = {}): Uint8Array {
  const { asn, holdSeconds, routerId } = open;
  const capabilities = isPlain ? new Uint8Array() : encodeCapabilities(open.capabilities, refused);
  const out = new ByteWriter()
    .uint8(version)
    .uint16(asn > 0xffff ? asTrans : asn)
    .uint16(holdSeconds)
    .bytes(addressBytes(routerId));
  if (capabilities.length === 0) return encodeBgpMessage("open", out.uint8(0).toBytes());
  out.uint8(capabilities.length + 2);
  out.uint8(capabilitiesParameter).uint8(capabilities.length).bytes(capabilities);
  return encodeBgpMessage("open", out.toBytes());
}

/** Returns the peer's OPEN, or the reason why it cannot be accepted (BGP-53, BGP-54). */
export function decodeOpen(body: Uint8Array): Open | Notice {
  if (body[0] !== version) return notice(2, 1, new Uint8Array([0, version]));
  const holdSeconds = readUint16(body, 3);
  if (holdSeconds === 1 || holdSeconds === 2) return notice(2, 6, body.slice(3, 5));
  const capabilities = readParameters(body);
  if ("subcode" in capabilities) return capabilities;
  const routerId = addressFromBytes(body.slice(5, 9));
  if (routerId === undefined || routerId.value === 0n) return notice(2, 3);
  return { asn: capabilities.asn ?? readUint16(body, 1), holdSeconds, routerId, capabilities };
}

export function isNotice(answer: Open | Notice): answer is Notice {
  return "subcode" in answer;
}

/** Several parameters may hold capabilities. Another parameter is unsupported, and a wrong length is malformed (RFC 4271, 6.2). */
function readParameters(body: Uint8Array): Capabilities | Notice {
  // RFC 9072: a first parameter of type 255 says that lengths have two octets.
  const isExtended = [body[9], body[10]].every((byte) => byte === extendedLength);
  const lengthBytes = isExtended ? 2 : 1;
  let offset = isExtended ? 13 : 10;
  const length = isExtended ? readUint16(body, 11) : (body[9] ?? 0);
  const end = offset + length;
  if (end !== body.length) return notice(2, 0);
  const all = new ByteWriter();
  while (offset < end) {
    const valueAt = offset + 1 + lengthBytes;
    const size = isExtended ? readUint16(body, offset + 1) : (body[offset + 1] ?? 0);
    if (body[offset] !== capabilitiesParameter) return notice(2, 4);
    if (valueAt + size > end) return notice(2, 0);
    all.bytes(body.slice(valueAt, valueAt + size));
    offset = valueAt + size;
  }
  return decodeCapabilities(all.toBytes()) ?? notice(2, 0);
}

/** ROUTE-REFRESH messages: a peer asks for all routes again (RFC 2918, RFC 7313). */
import { readUint16 } from "../../base/index.ts";
import type { Family } from "../ip/index.ts";
import { ByteWriter } from "./byte-writer.ts";
import { afiOf, familyOf } from "./capabilities.ts";
import { encodeBgpMessage } from "./message.ts";

const unicast = 1;
/** The values of the subtype, which stands between AFI and SAFI. */
const subtypes = { ask: 0, begin: 1, end: 2 } as const;

/** Undefined: the message is a marker, or names an unsupported family. */
export function requestedFamily(body: Uint8Array): Family | undefined {
  const isRequest = body[2] === subtypes.ask && body[3] === unicast;
  return isRequest ? familyOf(readUint16(body, 0)) : undefined;
}

/** All routes are sent between the two markers. The peer then drops any others. */
export function encodeRefreshMark(family: Family, kind: "begin" | "end"): Uint8Array {
  const body = new ByteWriter().uint16(afiOf(family)).uint8(subtypes[kind]).uint8(unicast);
  return encodeBgpMessage("routeRefresh", body.toBytes());
}

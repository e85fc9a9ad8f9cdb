/** Reads the message of a stream after label, encryption and compression are removed (ML-70, ML-75, ML-76, ML-27d). */
import { readAck, readPing, readPushPullNode } from "./decode-message.ts";
import { maxFrameBytes, maxMetaBytes, maxPushPullNodes, maxStreamBytes } from "./limits.ts";
import { errorFields, pushPullHeaderFields, userHeaderFields } from "./message-fields.ts";
import { type PushPullNode, type StreamMessage, messageType } from "./messages.ts";
import { type Cursor, newCursor, readFields } from "./msgpack/msgpack-reader.ts";
import { type Scan, scanValues } from "./msgpack/msgpack-scan.ts";
import type { DecodeProblem } from "./problem.ts";
import { type StreamBuffer, waitFor } from "./stream-buffer.ts";

/** Reads one message that begins at `at`. It yields if it needs more bytes, and reads each byte once. */
export function* readContent(
  buffer: StreamBuffer,
  at: number,
): Generator<undefined, StreamMessage | DecodeProblem> {
  yield* waitFor(buffer, at + 1);
  const type = buffer.bytes[at]!;
  switch (type) {
    case messageType.ping:
      return yield* readMap(buffer, at + 1, readPing);
    case messageType.ack:
      return yield* readMap(buffer, at + 1, readAck);
    case messageType.error:
      return yield* readMap(buffer, at + 1, readError);
    case messageType.pushPull:
      return yield* readPushPull(buffer, at + 1);
    case messageType.user:
      return yield* readUser(buffer, at + 1);
    default:
      return { reason: "unknown-type", detail: `message type ${type} in a stream` };
  }
}

/** Waits for the whole map at `at`, then reads it. */
function* readMap<Value>(
  buffer: StreamBuffer,
  at: number,
  read: (cursor: Cursor) => Value,
): Generator<undefined, Value | DecodeProblem> {
  const cursor = yield* wholeMap(buffer, at);
  if ("reason" in cursor) return cursor;
  const value = read(cursor);
  return cursor.fault === "" ? value : undecodable(cursor.fault);
}

/** A cursor for the map at `at`, once the whole map has arrived. */
export function* wholeMap(
  buffer: StreamBuffer,
  at: number,
): Generator<undefined, Cursor | DecodeProblem> {
  const scan: Scan = { at, pending: 1 };
  for (;;) {
    const found = scanValues(scan, buffer.bytes, buffer.size, maxStreamBytes);
    if (found === "done") return newCursor(buffer.bytes, at, scan.at);
    if (found === "bad") return undecodable("not msgpack");
    if (found === "too-large") return tooLarge("a map", maxStreamBytes);
    yield;
  }
}

function readError(cursor: Cursor): StreamMessage {
  return { kind: "error", error: readFields(cursor, errorFields)[0] };
}

function* readPushPull(
  buffer: StreamBuffer,
  from: number,
): Generator<undefined, StreamMessage | DecodeProblem> {
  const cursor = yield* wholeMap(buffer, from);
  if ("reason" in cursor) return cursor;
  const [count, userStateLength, isJoin] = readFields(cursor, pushPullHeaderFields);
  if (cursor.fault !== "") return undecodable(cursor.fault);
  if (count < 0 || userStateLength < 0) return undecodable("a negative length");
  if (count > maxPushPullNodes) return tooLarge(`${count} nodes`, maxPushPullNodes);
  if (userStateLength > maxFrameBytes) return tooLarge("the user state", maxFrameBytes);
  const nodes: PushPullNode[] = [];
  let at = cursor.end;
  while (nodes.length < count) {
    const place = yield* wholeMap(buffer, at);
    if ("reason" in place) return place;
    const node = readPushPullNode(place);
    if (place.fault !== "") return undecodable(`node ${nodes.length + 1}: ${place.fault}`);
    if (node.meta.length > maxMetaBytes) return tooLarge("a node's metadata", maxMetaBytes);
    nodes.push(node);
    at = place.end;
  }
  const userState = yield* payloadAt(buffer, at, userStateLength);
  return { kind: "push-pull", isJoin, nodes, userState };
}

function* readUser(
  buffer: StreamBuffer,
  from: number,
): Generator<undefined, StreamMessage | DecodeProblem> {
  const cursor = yield* wholeMap(buffer, from);
  if ("reason" in cursor) return cursor;
  const [length] = readFields(cursor, userHeaderFields);
  if (cursor.fault !== "") return undecodable(cursor.fault);
  if (length < 0) return undecodable("a negative length");
  if (length > maxFrameBytes) return tooLarge("a user message", maxFrameBytes);
  return { kind: "user-stream", payload: yield* payloadAt(buffer, cursor.end, length) };
}

function* payloadAt(
  buffer: StreamBuffer,
  at: number,
  length: number,
): Generator<undefined, Uint8Array> {
  yield* waitFor(buffer, at + length);
  return buffer.bytes.slice(at, at + length);
}

function undecodable(detail: string): DecodeProblem {
  return { reason: "undecodable-message", detail };
}

function tooLarge(what: string, limit: number): DecodeProblem {
  return {
    reason: "too-large",
    detail: `${what} of a stream, at most ${limit} are accepted`,
  };
}

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { acceptKey, encodeMessage, WebSocketReader, opcodes } from "./websocket.ts";

const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(" ", ""), "hex");
const read = (reader: WebSocketReader, hex: string) =>
  reader.push(bytes(hex)).map(({ opcode, payload }) => [opcode, payload.toString()]);

describe("messages of a WebSocket", () => {
  it("RFC 6455 section 1.3: the server proves that it speaks the protocol", () => {
    assert.equal(acceptKey("dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
  });

  it("RFC 6455 section 5.7: parts, masks, and a ping between two parts", () => {
    const reader = new WebSocketReader();
    assert.deepEqual(read(reader, "81 85 37 fa 21 3d 7f 9f 4d"), []);
    assert.deepEqual(read(reader, "51 58"), [[1, "Hello"]]);
    const all = read(reader, "01 03 48 65 6c  89 05 48 65 6c 6c 6f  80 02 6c 6f");
    assert.deepEqual(all, [
      [opcodes.ping, "Hello"],
      [1, "Hello"],
    ]);
  });

  it("short, long and very long ones come back as they were sent, and too long ones are refused", () => {
    for (const length of [0, 125, 126, 65_535, 65_536]) {
      const payload = Buffer.alloc(length, 7);
      const [found, ...more] = new WebSocketReader().push(encodeMessage(opcodes.binary, payload));
      assert.deepEqual([found, more], [{ opcode: opcodes.binary, payload }, []]);
    }
    assert.throws(() => new WebSocketReader().push(bytes("82 7f 0000000100000000")), /too long/);
  });
});

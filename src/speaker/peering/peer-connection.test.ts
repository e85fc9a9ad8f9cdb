import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, it } from "node:test";
import { Session } from "../../protocols/bgp/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { configOf, peer } from "../../../test/support/resources.ts";
import { PeerConnection } from "./peer-connection.ts";
import { SessionEvents } from "./session-events.ts";

describe("the connection with a router", () => {
  it("BGP-120: reads a large table completely and in order, 8 KiB in a turn", async (context) => {
    const table = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251));
    const router = createServer((socket) =>
      socket
        .on("error", () => {})
        .resume()
        .end(table),
    );
    await once(router.listen(0, "127.0.0.1"), "listening");
    context.after(() => router.close());
    const pieces: Uint8Array[] = [];
    let [inTurn, max] = [0, 0];
    context.mock.method(Session.prototype, "step", (event: Parameters<Session["step"]>[0]) => {
      if (event.kind === "received") {
        pieces.push(event.bytes);
        max = Math.max(max, (inTurn += event.bytes.length));
      }
      return event.kind === "start" ? [{ kind: "connect" }] : [];
    });
    const tick = (): void => {
      inTurn = 0;
      next = setImmediate(tick);
    };
    let next = setImmediate(tick);
    context.after(() => clearImmediate(next));
    const spec = { peerAddress: "127.0.0.1", peerPort: (router.address() as AddressInfo).port };
    const [tor] = configOf({ peers: [peer("tor", spec)] }).peers;
    const connection = new PeerConnection({
      peer: tor!,
      nodeName: "n1",
      logger: silentLogger,
      events: new SessionEvents("n1"),
      interfaces: () => [],
      onChange: () => {},
    });
    context.after(() => connection.stop(undefined));
    await eventually(
      () => Buffer.concat(pieces).length,
      (length) => length >= table.length,
    );
    assert.ok(Buffer.concat(pieces).equals(table));
    // A turn may also have the end of one read and the start of the next.
    assert.ok(max <= 3 * 8192, String(max));
  });
});

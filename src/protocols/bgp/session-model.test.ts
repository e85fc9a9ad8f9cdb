/** Whatever a peer, the network and the timers do in whatever order, a session keeps to its rules. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { parseAddress, type IpAddress } from "../ip/index.ts";
import { encodeBgpMessage, encodeNotification, notice } from "./message.ts";
import { encodeOpen } from "./open-message.ts";
import { routeTo, sessionOptions } from "../../../test/support/bgp-session.ts";
import { Session } from "./session.ts";
import type { SessionCommand, SessionEvent } from "./session-messages.ts";
import { encodeRoutes } from "./update-message.ts";

const ip = (text: string) => parseAddress(text) as IpAddress;
const web = routeTo("203.0.113.5/32");
const open = (asn: number, holdSeconds: number): Uint8Array =>
  encodeOpen({
    asn,
    holdSeconds,
    routerId: ip("10.0.0.254"),
    capabilities: { families: [4, 6], asn },
  });
const facts = {
  localAsn: 64513,
  isInternal: false,
  hasLongAsn: true,
  nextHops: { 4: ip("192.0.2.1") },
};

/** What a peer may send, sense or nonsense. */
const messages = fc.oneof(
  { weight: 4, arbitrary: fc.constant(open(64513, 90)) },
  { weight: 4, arbitrary: fc.constant(encodeBgpMessage("keepalive")) },
  fc.constantFrom(
    open(64999, 90),
    open(64513, 0),
    encodeBgpMessage("routeRefresh", new Uint8Array([0, 1, 0, 1])),
    ...encodeRoutes([web], facts),
  ),
  fc
    .tuple(fc.integer({ min: 0, max: 8 }), fc.integer({ min: 0, max: 12 }))
    .map(([code, subcode]) => encodeNotification(notice(code, subcode))),
  fc.uint8Array({ maxLength: 40 }),
);
type Act = "connected" | "failed" | "closed" | "pass" | "routes" | "full" | "drained" | "lost";
const acts = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: messages },
    fc.constantFrom<Act>("connected", "failed", "closed", "pass", "routes"),
    fc.constantFrom<Act>("connected", "full", "drained", "lost"),
  ),
  { maxLength: 40 },
);

/** The edge as it is: one connection at a time, and no event of one that was closed. */
function world() {
  const session = new Session(sessionOptions);
  type Connection = "none" | "dialling" | "open";
  let connection = "none" as Connection;
  let nowMs = 0;
  const timers = new Map<string, number>();
  const carryOut = (command: SessionCommand): void => {
    if (command.kind === "connect") {
      assert.equal(connection, "none", "connects with a connection");
      connection = "dialling";
    }
    if (command.kind === "send") assert.equal(connection, "open", "sends without a connection");
    if (command.kind === "close") connection = "none";
    if (command.kind === "set-timer") timers.set(command.name, nowMs + command.ms);
    if (command.kind === "cancel-timer") timers.delete(command.name);
  };
  const step = (event: SessionEvent): void => session.step(event, nowMs).forEach(carryOut);
  const passNext = (): void => {
    const [next] = [...timers].sort(([, a], [, b]) => a - b);
    // A session without hold time ends with its connection only (BGP-56).
    if (next === undefined && session.status().holdSeconds === 0) return;
    assert.ok(next, `waits for nothing in state ${session.status().state}`);
    timers.delete(next[0]);
    nowMs = Math.max(nowMs, next[1]);
    step({ kind: "timer", name: next[0] as "open" });
  };
  const local = { address: ip("192.0.2.10"), others: [] };
  /** What each needs of the connection; without that it cannot happen. */
  const happen: Record<Act, readonly [Connection | "any", () => void]> = {
    connected: [
      "dialling",
      () => {
        connection = "open";
        step({ kind: "connected", local });
      },
    ],
    failed: [
      "dialling",
      () => {
        connection = "none";
        step({ kind: "failed", failure: "refused", why: "refused" });
      },
    ],
    closed: [
      "open",
      () => {
        connection = "none";
        step({ kind: "closed", why: "reset" });
      },
    ],
    pass: ["any", passNext],
    routes: ["any", () => step({ kind: "routes", routes: [web] })],
    lost: ["any", () => step({ kind: "lost" })],
    full: ["open", () => step({ kind: "writable", isWritable: false })],
    drained: ["open", () => step({ kind: "writable", isWritable: true })],
  };
  const act = (action: Act | Uint8Array): void => {
    if (action instanceof Uint8Array) {
      if (connection === "open") step({ kind: "received", bytes: action });
      return;
    }
    const [needed, run] = happen[action];
    if (needed === "any" || needed === connection) run();
  };
  step({ kind: "start" });
  return { session, act, connection: () => connection, now: () => nowMs };
}

describe("a BGP session, whatever happens", () => {
  it("BGP-44, BGP-86: sends on an open connection only, has one at a time, and always tries again", () => {
    fc.assert(
      fc.property(acts, (all) => {
        const { session, act, connection, now } = world();
        for (const action of all) {
          act(action);
          const isUp = session.status().state === "established";
          assert.ok(!isUp || connection() === "open");
        }
        // Then the peer goes away, and comes back as a router that wants us.
        act("closed");
        const fromMs = now();
        for (let count = 0; session.status().state !== "established"; count++) {
          assert.ok(count < 100 && now() - fromMs < 5 * 60_000, `${session.status().lastError}`);
          if (connection() === "none") act("pass");
          act("connected");
          act(open(64513, 90));
          act(encodeBgpMessage("keepalive"));
        }
        act("drained");
        act("routes");
        assert.equal(session.status().prefixesSent, 1);
      }),
      {
        seed: Number(process.env["FUZZ_SEED"] ?? 1),
        numRuns: Number(process.env["FUZZ_RUNS"] ?? 2000),
      },
    );
  });
});

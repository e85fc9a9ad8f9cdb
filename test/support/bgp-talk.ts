/** A BGP session against a peer that follows a script: time passes when the test says so. */
import assert from "node:assert/strict";
import type { Capabilities } from "../../src/protocols/bgp/capabilities.ts";
import {
  decodeNotification,
  encodeBgpMessage,
  headerBytes,
  MessageReader,
} from "../../src/protocols/bgp/message.ts";
import {
  decodeOpen,
  encodeOpen,
  isNotice,
  type Open,
} from "../../src/protocols/bgp/open-message.ts";
import { Session } from "../../src/protocols/bgp/session.ts";
import type {
  SessionCommand,
  SessionEvent,
  SessionOptions,
} from "../../src/protocols/bgp/session-messages.ts";
import { decodeUpdate } from "../../src/protocols/bgp/update-message.ts";
import {
  formatPrefix,
  type IpAddress,
  parseAddress,
  type Prefix,
} from "../../src/protocols/ip/index.ts";
import { sessionOptions } from "./bgp-session.ts";

export const ip = (text: string) => parseAddress(text) as IpAddress;

const [openType, updateType] = [1, 2];

/** A session with its timers, and a peer that answers as it is told. */
export function talk(more: Partial<SessionOptions> = {}) {
  const session = new Session({ ...sessionOptions, ...more });
  let nowMs = 0;
  const timers = new Map<string, number>();
  const sent: Uint8Array[] = [];
  const logs: string[] = [];
  let connects = 0;
  /** By the number of their type. */
  const last = new Map<number, Uint8Array>();
  const carryOut = (command: SessionCommand): void => {
    if (command.kind === "send") sent.push(command.bytes);
    if (command.kind === "send") last.set(command.bytes[18] ?? 0, command.bytes);
    if (command.kind === "connect") connects += 1;
    if (command.kind === "set-timer") timers.set(command.name, nowMs + command.ms);
    if (command.kind === "cancel-timer") timers.delete(command.name);
    if (command.kind === "log") logs.push(String(command.fields["error"] ?? command.fields["msg"]));
  };
  const step = (event: SessionEvent): void => session.step(event, nowMs).forEach(carryOut);
  /** Lets time pass, with the timers that end in it. */
  const pass = (ms: number): void => {
    const untilMs = nowMs + ms;
    for (;;) {
      const [next] = [...timers].sort(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > untilMs) break;
      [, nowMs] = next;
      timers.delete(next[0]);
      step({ kind: "timer", name: next[0] as "open" });
    }
    nowMs = untilMs;
  };
  /** What the session sent since the last look, each message in a word or two. */
  const said = (): string[] =>
    sent.splice(0).flatMap((bytes) => new MessageReader().read(bytes).messages.map(wordsOf));
  const connect = (): void =>
    step({ kind: "connected", local: { address: ip("192.0.2.10"), others: [ip("2001:db8::a")] } });
  const receive = (...messages: Uint8Array[]): void => {
    for (const bytes of messages) step({ kind: "received", bytes });
  };
  const establish = (capabilities?: Partial<Capabilities>): void => {
    connect();
    receive(peerOpen(64513, capabilities), encodeBgpMessage("keepalive"));
  };
  step({ kind: "start" });
  return {
    session,
    step,
    pass,
    said,
    connect,
    receive,
    establish,
    timers,
    logs,
    connects: () => connects,
    /** What its last OPEN says. */
    offered: (): Open => {
      const open = decodeOpen((last.get(openType) ?? new Uint8Array()).subarray(headerBytes));
      assert.ok(!isNotice(open));
      return open;
    },
    lastUpdate: () => last.get(updateType) ?? new Uint8Array(),
    nowMs: () => nowMs,
  };
}

export function peerOpen(
  asn: number,
  more: Partial<Capabilities> = {},
  holdSeconds = 30,
): Uint8Array {
  const capabilities = { families: [4, 6], asn, ...more } as const;
  return encodeOpen({ asn, holdSeconds, routerId: ip("10.0.0.254"), capabilities });
}

export function wordsOf({ type, body }: { type: string; body: Uint8Array }): string {
  if (type === "notification") {
    const { code, subcode } = decodeNotification(body);
    return `notification ${code}/${subcode}`;
  }
  if (type !== "update") return type;
  const { announced, withdrawn } = decodeUpdate(body);
  const list = (sign: string, prefixes: readonly Prefix[]) =>
    prefixes.map((prefix) => sign + formatPrefix(prefix));
  return [...list("+", announced), ...list("-", withdrawn)].join(" ") || "end of RIB";
}

/**
 * Runs on the client: `sessions-program.ts STICKY_ADDRESS UDP_ADDRESS`. Each sticky client and UDP session asks for the name of its
 * pod all the time. Prints "served" once all have one. When its standard input ends it prints their losses, as one JSON line.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { get } from "node:http";
import { eventually } from "../support/eventually.ts";
import { type SessionLosses, sessionSources } from "./sessions.ts";

const [stickyHost = "", udpHost = ""] = process.argv.slice(2);
const lastAnswerMs = 10_000;

interface Session {
  readonly pods: Set<string>;
  /** The pod of the latest answer. */
  last?: string | undefined;
}

function note(session: Session, answer: Buffer): void {
  session.last = /pod=(\S+)/.exec(String(answer))?.[1];
  if (session.last !== undefined) session.pods.add(session.last);
}

function stickyClient(localAddress: string, index: number): Session {
  const session: Session = { pods: new Set() };
  const ask = (): void => {
    const signal = AbortSignal.timeout(3000);
    get({ host: stickyHost, localAddress, agent: false, signal }, (reply) => {
      reply.on("data", (data: Buffer) => note(session, data)).on("error", () => undefined);
    }).on("error", () => undefined);
  };
  setTimeout(() => setInterval(ask, 1000), (index * 1000) / sessionSources.length);
  return session;
}

function udpSession(): Session {
  const session: Session = { pods: new Set() };
  const socket = createSocket("udp4", (data) => note(session, data));
  setInterval(() => socket.send("pod?", 80, udpHost), 200);
  return session;
}

function lossesOf(sessions: readonly Session[]): SessionLosses["udp"] {
  return {
    lost: sessions.filter(({ pods: [first], last }) => last !== first).length,
    strayed: sessions.filter(({ pods }) => pods.size > 1).length,
  };
}

const [sticky, udp] = [sessionSources.map(stickyClient), sessionSources.map(udpSession)];
const all = [...sticky, ...udp];
const areAnswered = (): boolean => all.every(({ last }) => last !== undefined);
await eventually(areAnswered, Boolean);
console.log("served");

await once(process.stdin.resume(), "end");
const endedAt = performance.now();
for (const session of all) session.last = undefined;
await eventually(() => areAnswered() || performance.now() - endedAt > lastAnswerMs, Boolean);
const losses: SessionLosses = { sticky: lossesOf(sticky), udp: lossesOf(udp) };
process.stdout.write(`${JSON.stringify(losses)}\n`, () => process.exit(0));

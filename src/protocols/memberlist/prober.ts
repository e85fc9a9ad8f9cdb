/**
 * Memberlist's failure detector: pings one member after the other, directly, through other members, and over TCP (ML-80
 * to ML-89).
 */

import { probeStream } from "./exchanges.ts";
import { type GossipCommand, logLine, setTimer } from "./gossip-messages.ts";
import { type Member, type SocketAddress, protocolMax } from "./member.ts";
import { ProbeOrder, type Random } from "./probe-order.ts";
import type { Timings } from "./timings.ts";

/** What the prober needs from the rest of gossip. */
export interface ProbeTools {
  readonly timings: Timings;
  readonly random: Random;
  readonly selfName: string;
  member(name: string): Member | undefined;
  names(): Iterable<string>;
  /** Whether the next probe waits for `resume`. */
  readonly skipsProbes?: (() => boolean) | undefined;
  forgetGone(nowMs: number): void;
  nextSeqNo(): number;
  ping(member: Member, seqNo: number): GossipCommand;
  /** A ping and the suspicion in one packet, so that the suspect can refute it at once (ML-82). */
  pingSuspect(member: Member, seqNo: number): GossipCommand;
  pingIndirectly(member: Member, seqNo: number): readonly IndirectPingCommand[];
  tcpPing(member: Member, stream: string, seqNo: number, timeoutMs: number): GossipCommand;
  suspect(member: Member, nowMs: number): GossipCommand[];
}

export interface IndirectPingCommand {
  readonly command: GossipCommand;
  /** Whether the helper answers with a "nack" if it does not reach the member. */
  readonly sendsNack: boolean;
}

interface Probe {
  readonly member: Member;
  readonly seqNo: number;
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly stream: string;
  hasPingedIndirectly: boolean;
  /** A timer was late, so this speaker did not run, and the answer may still be unread. */
  wasPaused: boolean;
  nacksExpected: number;
  nacks: number;
  isReachableByTcp: boolean;
}

const tick = "probe";
const noAnswer = "probe-no-answer";
const deadline = "probe-deadline";

export class Prober {
  readonly #tools: ProbeTools;
  readonly #order: ProbeOrder;
  #probe: Probe | undefined;
  /** The next probe is due, but the current one has not ended. Only one probe can wait (ML-80). */
  #isDue = false;
  #isSuspended = false;
  /**
   * Memberlist's health score. 0 is healthy. A higher value means that this speaker itself may have a problem, so it
   * probes more slowly (ML-89).
   */
  #awareness = 0;
  /** Members that answer over TCP only. Each is logged once, until it answers over UDP. */
  readonly #tcpOnly = new Set<string>();

  constructor(tools: ProbeTools) {
    this.#tools = tools;
    this.#order = new ProbeOrder(tools.random);
  }

  get awareness(): number {
    return this.#awareness;
  }

  start(): GossipCommand[] {
    const { random, timings } = this.#tools;
    return [setTimer(tick, random() * timings.probeIntervalMs)];
  }

  /** Probes now, if the timer of the probes is off. */
  resume(nowMs: number): GossipCommand[] {
    if (!this.#isSuspended) return [];
    // With rare probes, the end of their order would come too late for this.
    this.#tools.forgetGone(nowMs);
    return this.#onTick(nowMs);
  }

  addCandidate(name: string): void {
    this.#order.add(name);
  }

  addAwareness(delta: number): void {
    const max = this.#tools.timings.awarenessMaxMultiplier - 1;
    this.#awareness = Math.max(0, Math.min(max, this.#awareness + delta));
  }

  /** Undefined if the timer belongs to another part of gossip. */
  onTimer(name: string, nowMs: number): GossipCommand[] | undefined {
    switch (name) {
      case tick:
        return this.#onTick(nowMs);
      case noAnswer:
        this.#notePause(
          (this.#probe?.startedMs ?? nowMs) + this.#tools.timings.probeTimeoutMs,
          nowMs,
        );
        return this.#pingIndirectly();
      case deadline:
        return this.#onDeadline(nowMs);
      default:
        return undefined;
    }
  }

  /** Undefined if the number belongs to another ping. */
  onAck(seqNo: number, nowMs: number): GossipCommand[] | undefined {
    const probe = this.#probe;
    if (probe?.seqNo !== seqNo) return undefined;
    const { member, startedMs, hasPingedIndirectly } = probe;
    this.#tcpOnly.delete(member.name);
    const commands = this.#end(-1, nowMs);
    if (hasPingedIndirectly) return commands;
    return [{ kind: "ack-time", name: member.name, ms: nowMs - startedMs }, ...commands];
  }

  onNack(seqNo: number): void {
    // A "nack" does not end the probe. It shows that this speaker is not cut off (ML-88).
    if (this.#probe?.seqNo === seqNo) this.#probe.nacks++;
  }

  onTcp(stream: string): void {
    if (this.#probe?.stream === stream) this.#probe.isReachableByTcp = true;
  }

  /** This speaker did not run for a while, so the answer to the current probe may still be unread. */
  onPause(): void {
    if (this.#probe !== undefined) this.#probe.wasPaused = true;
  }

  /** A packet that was not sent gets no answer, so the indirect pings follow at once (ML-85). */
  onSendFailed({ address, port }: SocketAddress): GossipCommand[] {
    const probe = this.#probe;
    if (probe === undefined || probe.hasPingedIndirectly) return [];
    if (probe.member.address !== address || probe.member.port !== port) return [];
    return [{ kind: "cancel-timer", name: noAnswer }, ...this.#pingIndirectly()];
  }

  #onTick(nowMs: number): GossipCommand[] {
    this.#isSuspended = this.#tools.skipsProbes?.() === true;
    const next = this.#isSuspended ? [] : [setTimer(tick, this.#tools.timings.probeIntervalMs)];
    this.#isDue = this.#probe !== undefined;
    return this.#isDue ? next : [...next, ...this.#begin(nowMs)];
  }

  #begin(nowMs: number): GossipCommand[] {
    const tools = this.#tools;
    const { timings } = tools;
    const isCandidate = (name: string): boolean => {
      const state = tools.member(name)?.state;
      return name !== tools.selfName && (state === "alive" || state === "suspect");
    };
    const name = this.#order.next(isCandidate, () => {
      tools.forgetGone(nowMs);
      for (const known of this.#tcpOnly) {
        if (tools.member(known) === undefined) this.#tcpOnly.delete(known);
      }
      return tools.names();
    });
    const member = name === undefined ? undefined : tools.member(name);
    if (member === undefined) return [];
    const seqNo = tools.nextSeqNo();
    const intervalMs = timings.probeIntervalMs * (this.#awareness + 1);
    this.#probe = {
      member,
      seqNo,
      startedMs: nowMs,
      deadlineMs: nowMs + intervalMs,
      stream: probeStream(seqNo),
      hasPingedIndirectly: false,
      wasPaused: false,
      nacksExpected: 0,
      nacks: 0,
      isReachableByTcp: false,
    };
    return [
      setTimer(noAnswer, timings.probeTimeoutMs),
      setTimer(deadline, intervalMs),
      member.state === "alive" ? tools.ping(member, seqNo) : tools.pingSuspect(member, seqNo),
    ];
  }

  /** Sends indirect pings, and a ping over TCP (ML-83). */
  #pingIndirectly(): GossipCommand[] {
    const probe = this.#probe;
    if (probe === undefined) return [];
    const { member, seqNo, stream } = probe;
    const asked = this.#tools.pingIndirectly(member, seqNo);
    probe.hasPingedIndirectly = true;
    probe.nacksExpected = asked.filter(({ sendsNack }) => sendsNack).length;
    const commands = asked.map(({ command }) => command);
    if (this.#tools.timings.disableTcpPings || protocolMax(member) < 3) return commands;
    const timeoutMs = probe.deadlineMs - probe.startedMs - this.#tools.timings.probeTimeoutMs;
    return [...commands, this.#tools.tcpPing(member, stream, seqNo, Math.max(1, timeoutMs))];
  }

  #onDeadline(nowMs: number): GossipCommand[] {
    const probe = this.#probe;
    if (probe === undefined) return [];
    const { member, nacks, nacksExpected } = probe;
    if (probe.isReachableByTcp) return [...this.#tcpOnlyLine(member), ...this.#end(-1, nowMs)];
    this.#notePause(probe.deadlineMs, nowMs);
    if (probe.wasPaused) return this.#end(1, nowMs);
    const delta = nacksExpected > 0 ? Math.max(0, nacksExpected - nacks) : 1;
    return [...this.#tools.suspect(member, nowMs), ...this.#end(delta, nowMs)];
  }

  #notePause(dueMs: number, nowMs: number): void {
    const isLate = nowMs - dueMs > this.#tools.timings.probeTimeoutMs / 4;
    if (isLate) this.onPause();
  }

  #tcpOnlyLine({ name, port }: Member): GossipCommand[] {
    if (this.#tcpOnly.has(name)) return [];
    this.#tcpOnly.add(name);
    const msg = `member ${name} answers over TCP only; let UDP port ${port} through`;
    return [logLine("warn", { op: "memberlist", member: name, msg })];
  }

  #end(awarenessDelta: number, nowMs: number): GossipCommand[] {
    this.addAwareness(awarenessDelta);
    this.#probe = undefined;
    const over: GossipCommand[] = [
      { kind: "cancel-timer", name: noAnswer },
      { kind: "cancel-timer", name: deadline },
    ];
    if (!this.#isDue) return over;
    this.#isDue = false;
    return [...over, ...this.#begin(nowMs)];
  }
}

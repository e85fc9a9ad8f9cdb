/** One BFD session as a state machine (RFC 5880, section 6.8). Times are in microseconds where the packets have them. */
import {
  type BfdState,
  type ControlPacket,
  diagnostics,
  encodeControlPacket,
} from "./control-packet.ts";
import { type EchoCommand, EchoFunction, type EchoTimer } from "./echo-function.ts";

/** The settings of a BFDProfile. They may change while the session runs (BFD-20). */
export interface BfdSettings {
  readonly receiveMs: number;
  readonly transmitMs: number;
  readonly detectMultiplier: number;
  /** The session sends nothing until it has received a packet (BFD-14). */
  readonly isPassive: boolean;
  /** The C bit: a router with graceful restart is to drop the routes when BFD fails (BFD-17). */
  readonly isIndependent?: boolean;
  /** The interval of this node's echo packets; undefined: none are sent (BFD-18). */
  readonly echoMs?: number;
  /** The least time between echo packets of the peer that this node returns; undefined: it returns none. */
  readonly returnedEchoMs?: number;
}

export interface BfdOptions extends BfdSettings {
  /** The local discriminator. It is not 0, and is unique on this host. */
  readonly discriminator: number;
  /** Between 0 and 1. */
  readonly random: () => number;
}

export type BfdTimer = "transmit" | "silence" | EchoTimer;

export type BfdEvent =
  | { readonly kind: "start" }
  | { readonly kind: "received"; readonly packet: ControlPacket }
  | { readonly kind: "settings"; readonly settings: BfdSettings }
  /** A timer has expired; `silence`: the detection time has passed without a packet. */
  | { readonly kind: BfdTimer }
  /** An own echo packet is back. */
  | { readonly kind: "echoed" }
  /** The speaker stops. The session sends AdminDown, which the peer does not count as a failure (BFD-17). */
  | { readonly kind: "stop" };

export type BfdCommand =
  | { readonly kind: "send"; readonly bytes: Uint8Array }
  | { readonly kind: "set-timer"; readonly name: BfdTimer; readonly ms: number }
  | { readonly kind: "cancel-timer"; readonly name: BfdTimer }
  | {
      readonly kind: "state";
      readonly state: BfdState;
      /** Why it went down. */
      readonly diagnostic: number;
      /** The session was up and has lost the peer. AdminDown from the peer is no failure (BFD-16). */
      readonly isFailure: boolean;
    }
  /** The peer's echo packets do not come back to it, so the session no longer invites them. */
  | { readonly kind: "echo-dropped" }
  | EchoCommand;

/** A session that is not up sends one packet a second (BFD-11). */
const slowMicros = 1_000_000;
/** The speaker may end before the next packet is due, and a peer that misses AdminDown sees a failure (BFD-17). */
const adminDownsAtOnce = 3;

export class BfdSession {
  readonly #discriminator: number;
  readonly #random: () => number;
  readonly #echo: EchoFunction;
  #settings: BfdSettings;
  #state: BfdState = "down";
  #diagnostic: number = diagnostics.none;
  #remote: ControlPacket | undefined;
  /** A change of our intervals waits for the peer's answer. */
  #isPolling = false;
  /** The intervals in force. During a poll they are the shorter transmit interval and the longer receive interval. */
  #agreed: { readonly transmitMicros: number; readonly receiveMicros: number };
  /** The interval by which the next packet is due. */
  #scheduledMicros: number | undefined;
  #dropsEchoes = false;
  #commands: BfdCommand[] = [];

  constructor({ discriminator, random, ...settings }: BfdOptions) {
    this.#discriminator = discriminator;
    this.#random = random;
    this.#echo = new EchoFunction(random);
    this.#settings = settings;
    this.#agreed = this.#wanted;
  }

  get state(): BfdState {
    return this.#state;
  }

  step(event: BfdEvent): readonly BfdCommand[] {
    this.#commands = [];
    this.#take(event);
    return this.#commands;
  }

  #take(event: BfdEvent): void {
    switch (event.kind) {
      case "start":
        return this.#settings.isPassive ? undefined : this.#transmit();
      case "received":
        return this.#receive(event.packet);
      case "settings":
        return this.#change(event.settings);
      case "transmit":
        return this.#transmit();
      case "silence":
        return this.#fall(diagnostics.timeExpired);
      case "echo-transmit":
        return this.#do(...this.#echo.transmit());
      case "echoed":
        return this.#do(...this.#echo.returned());
      case "echo-silence":
        if (this.#echo.isFailure) return this.#fall(diagnostics.echoFailed);
        return this.#do({ kind: "echo-missing" });
      default:
        this.#do({ kind: "cancel-timer", name: "silence" });
        this.#enter("admin-down", diagnostics.adminDown);
        for (let sent = 1; sent < adminDownsAtOnce; sent++) this.#send({ isFinal: false });
        return this.#transmit();
    }
  }

  #receive(packet: ControlPacket): void {
    if (this.#state === "admin-down") return;
    const { yourDiscriminator } = packet;
    if (yourDiscriminator !== 0 && yourDiscriminator !== this.#discriminator) return;
    const isFirst = this.#remote === undefined;
    this.#remote = packet;
    if (packet.isFinal && this.#isPolling) {
      this.#isPolling = false;
      this.#agreed = this.#wanted;
    }
    this.#follow(packet.state);
    this.#do({ kind: "set-timer", name: "silence", ms: this.#detectionMs(packet) });
    if (packet.isPoll) this.#send({ isFinal: true });
    if (isFirst && this.#settings.isPassive) this.#transmit();
    // Routers ask for a slow rate until the session is up, and then for their real one.
    if (this.#intervalMicros() !== this.#scheduledMicros) this.#schedule();
    this.#followEcho();
  }

  /** Changes the state according to that of the peer: the three-way handshake (BFD-10). */
  #follow(remote: BfdState): void {
    if (remote === "admin-down") {
      if (this.#state !== "down") this.#fall(diagnostics.neighborDown, { isFailure: false });
      return;
    }
    if (this.#state === "down") {
      if (remote === "down") this.#enter("init", diagnostics.none);
      else if (remote === "init") this.#rise();
    } else if (this.#state === "init") {
      if (remote !== "down") this.#rise();
    } else if (remote === "down") {
      this.#followEchoFailure();
      // FRR 10 restarts its BFD session when BGP comes up, with the diagnostic "neighbour down". The path has not
      // failed.
      const isFailure = this.#remote?.diagnostic !== diagnostics.neighborDown;
      this.#fall(diagnostics.neighborDown, { isFailure });
    }
  }

  /**
   * The peer misses its echo packets while control packets get through, as with a firewall on this node that forwards
   * nothing. Every further session would fail too, though nobody asked for echoes here (BFD-21).
   */
  #followEchoFailure(): void {
    const { echoMs, returnedEchoMs } = this.#settings;
    const isUnrequested =
      echoMs === undefined && returnedEchoMs !== undefined && !this.#dropsEchoes;
    if (!isUnrequested || this.#remote?.diagnostic !== diagnostics.echoFailed) return;
    this.#dropsEchoes = true;
    this.#do({ kind: "echo-dropped" });
  }

  /** BFD-11: the interval of the profile counts as soon as the peer has agreed. */
  #rise(): void {
    this.#enter("up", diagnostics.none);
    this.#agreed = this.#wanted;
    this.#isPolling = true;
    this.#transmit();
  }

  #fall(diagnostic: number, { isFailure = this.#state === "up" } = {}): void {
    this.#enter("down", diagnostic, isFailure);
    this.#agreed = this.#wanted;
    this.#isPolling = false;
    if (diagnostic === diagnostics.timeExpired) this.#remote = undefined;
    this.#do({ kind: "cancel-timer", name: "silence" });
    this.#followEcho();
    // The peer learns of the change at once.
    this.#transmit();
  }

  /**
   * Until the peer answers the poll, the session uses timers that are safe with both the old and the new intervals
   * (BFD-20).
   */
  #change(settings: BfdSettings): void {
    const before = this.#agreed;
    this.#settings = settings;
    this.#dropsEchoes = false;
    if (this.#state === "admin-down") return;
    const wanted = this.#wanted;
    const isUp = this.#state === "up";
    this.#agreed = {
      transmitMicros: isUp
        ? Math.min(before.transmitMicros, wanted.transmitMicros)
        : wanted.transmitMicros,
      receiveMicros: Math.max(before.receiveMicros, wanted.receiveMicros),
    };
    this.#isPolling = isUp;
    this.#followEcho();
    if (!settings.isPassive || this.#remote !== undefined) this.#transmit();
  }

  #enter(state: BfdState, diagnostic: number, isFailure = false): void {
    if (this.#state === state) return;
    this.#state = state;
    this.#diagnostic = diagnostic;
    this.#do({ kind: "state", state, diagnostic, isFailure });
  }

  /** The intervals that this side puts into its packets. */
  get #wanted(): { readonly transmitMicros: number; readonly receiveMicros: number } {
    const { receiveMs, transmitMs } = this.#settings;
    return {
      transmitMicros: this.#state === "up" ? 1000 * transmitMs : slowMicros,
      receiveMicros: 1000 * receiveMs,
    };
  }

  #transmit(): void {
    if (this.#intervalMicros() !== undefined) this.#send({ isFinal: false });
    this.#schedule();
  }

  /** Undefined: the peer asks for no periodic packets. */
  #intervalMicros(): number | undefined {
    const { requiredMinRx = slowMicros } = this.#remote ?? {};
    return requiredMinRx === 0 ? undefined : Math.max(this.#agreed.transmitMicros, requiredMinRx);
  }

  #schedule(): void {
    const micros = this.#intervalMicros();
    this.#scheduledMicros = micros;
    if (micros === undefined) return this.#do({ kind: "cancel-timer", name: "transmit" });
    // The jitter keeps many sessions from sending at the same moment (BFD-12).
    const min = this.#settings.detectMultiplier === 1 ? 0.1 : 0;
    const share = 1 - (min + this.#random() * (0.25 - min));
    return this.#do({ kind: "set-timer", name: "transmit", ms: (micros / 1000) * share });
  }

  #send({ isFinal }: { readonly isFinal: boolean }): void {
    const { detectMultiplier, isIndependent, returnedEchoMs = 0 } = this.#settings;
    const { transmitMicros, receiveMicros } = this.#wanted;
    const packet = {
      state: this.#state,
      diagnostic: this.#diagnostic,
      isPoll: this.#isPolling && !isFinal,
      isFinal,
      detectMultiplier,
      myDiscriminator: this.#discriminator,
      yourDiscriminator: this.#remote?.myDiscriminator ?? 0,
      desiredMinTx: transmitMicros,
      requiredMinRx: receiveMicros,
      requiredMinEchoRx: this.#dropsEchoes ? 0 : 1000 * returnedEchoMs,
    };
    this.#do({ kind: "send", bytes: encodeControlPacket(packet, isIndependent) });
  }

  /** The detection time is the peer's multiplier times the slower of the two intervals (BFD-13). */
  #detectionMs({ detectMultiplier, desiredMinTx }: ControlPacket): number {
    return (detectMultiplier * Math.max(this.#agreed.receiveMicros, desiredMinTx)) / 1000;
  }

  #followEcho(): void {
    const { echoMs, detectMultiplier: multiplier } = this.#settings;
    const { requiredMinEchoRx = 0 } = this.#remote ?? {};
    const isOn = this.#state === "up" && echoMs !== undefined && requiredMinEchoRx > 0;
    const intervalMs = Math.max(echoMs ?? 0, requiredMinEchoRx / 1000);
    this.#do(...this.#echo.follow(isOn ? { intervalMs, multiplier } : undefined));
  }

  #do(...commands: readonly BfdCommand[]): void {
    this.#commands.push(...commands);
  }
}

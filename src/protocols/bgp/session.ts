/**
 * One BGP session as a state machine (RFC 4271, section 8). It takes events of the connection, and returns messages
 * and timers. It opens connections and never accepts any (BGP-87). Times are monotonic milliseconds.
 */
import { formatAddress } from "../ip/index.ts";
import {
  decodeNotification,
  encodeBgpMessage,
  encodeNotification,
  type BgpMessage,
  MessageReader,
  notice,
  type Notice,
} from "./message.ts";
import { explainNotice, noticeDetail, noticeText, isCease, NoticeHistory } from "./notice-text.ts";
import { Offer } from "./offer.ts";
import { decodeOpen, isNotice, type Open } from "./open-message.ts";
import { requestedFamily } from "./refresh-message.ts";
import { type AttemptFailure, RetryDelay } from "./retry-delay.ts";
import { roleMismatch } from "./roles.ts";
import { RouteExchange } from "./route-exchange.ts";
import type {
  ConnectionFailure,
  LocalEnd,
  SessionCommand,
  SessionCounts,
  SessionEvent,
  SessionOptions,
  SessionSettings,
  SessionState,
  SessionStatus,
  SessionTimer,
  SpeakerOrder,
  SessionFailure,
} from "./session-messages.ts";

/** The time limit for the TCP handshake and the exchange of OPENs together (BGP-43). */
const openMs = 10_000;
/** A peer that reads nothing for this long loses the session (send hold timer, RFC 9687). */
const minSendHoldMs = 8 * 60_000;
/**
 * The time between the routes and End-of-RIB for a router that has restarted. If both arrive together, FRR may remove the
 * old routes from its kernel before it has checked the next hop of the new ones.
 */
const endOfRibMs = 300;

function isExpectedAsn(asn: number, { localAsn, peerAsn }: SessionSettings): boolean {
  if (typeof peerAsn === "number") return asn === peerAsn;
  return (asn === localAsn) === (peerAsn === "internal");
}

export class Session {
  readonly counts: SessionCounts = {
    opensSent: 0,
    opensReceived: 0,
    updatesSent: 0,
    updatesReceived: 0,
    keepalivesSent: 0,
    keepalivesReceived: 0,
    notificationsSent: 0,
    notificationsReceived: 0,
    refreshesReceived: 0,
  };
  #options: SessionOptions;
  readonly #delay: RetryDelay;
  readonly #offer: Offer;
  readonly #routes: RouteExchange;
  #reader = new MessageReader();
  #state: SessionState = "idle";
  #sinceMs: number | undefined;
  #attemptSinceMs = 0;
  #lastError: string | undefined;
  #lastFailure: SessionFailure = "other";
  #local: LocalEnd | undefined;
  #peer: Open | undefined;
  #holdSeconds = 0;
  #isWritable = true;
  #isNextHopLogged = false;
  #areAllKnown = false;
  #isEndMarked = false;
  #isEndDelayed = false;
  /** The text of the router's administrative shutdown; undefined: there was none. */
  #operatorsReason: string | undefined;
  readonly #notices = new NoticeHistory();
  #commands: SessionCommand[] = [];

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#delay = new RetryDelay(options.random);
    this.#offer = new Offer(options);
    this.#routes = new RouteExchange(options);
  }

  status(): SessionStatus {
    const isUp = this.#state === "established";
    return {
      state: this.#state,
      sinceMs: this.#sinceMs ?? 0,
      lastError: this.#lastError,
      lastFailure: this.#lastError === undefined ? undefined : this.#lastFailure,
      prefixesWanted: this.#routes.wantedCount,
      prefixesSent: isUp ? this.#routes.sentCount : 0,
      prefixesTaken: isUp ? this.#routes.takenCount : 0,
      notSent: isUp ? this.#routes.leftOut : undefined,
      familiesNotSent: isUp ? this.#routes.familiesLeftOut : [],
      peerCapabilities: this.#peer?.capabilities,
      holdSeconds: isUp ? this.#holdSeconds : undefined,
    };
  }

  get isEstablished(): boolean {
    return this.#state === "established";
  }

  get lastError(): string | undefined {
    return this.#lastError;
  }

  /** Empty without a session. */
  prefixes(): ReturnType<RouteExchange["prefixes"]> {
    return this.#state === "established" ? this.#routes.prefixes() : { sent: [], taken: [] };
  }

  /** Whether the Established session can go on with these settings: they give the same OPEN, and accept the router's (BGP-20). */
  fits(settings: SessionSettings): boolean {
    const local = this.#local;
    const open = this.#peer;
    if (this.#state !== "established" || local === undefined || open === undefined) return false;
    const [now, next] = [this.#options, settings].map((settings) =>
      new Offer(settings).encode(local).join(),
    );
    return now === next && isExpectedAsn(open.asn, settings);
  }

  step(event: SessionEvent, nowMs: number): readonly SessionCommand[] {
    this.#commands = [];
    this.#take(event, nowMs);
    return this.#commands;
  }

  #take(event: SessionEvent, nowMs: number): void {
    switch (event.kind) {
      case "start":
        return this.#connect(nowMs);
      case "connected":
        return this.#sendOpen(event.local, nowMs);
      case "failed":
        return this.#fail(event.failure, this.#explainSilence(event), nowMs);
      case "received":
        return this.#read(event.bytes, nowMs);
      case "closed":
        return this.#closed(event.why, nowMs);
      case "timer":
        return this.#onTimer(event.name, nowMs);
      case "writable":
        return this.#follow(event.isWritable);
      default:
        return this.#obey(event, nowMs);
    }
  }

  #obey(event: SpeakerOrder, nowMs: number): void {
    const { peer } = this.#options;
    switch (event.kind) {
      case "routes":
        this.#routes.want(event.routes);
        this.#areAllKnown = event.areAll ?? true;
        this.#advertise();
        return this.#markEnd();
      case "addresses":
        this.#local &&= { ...this.#local, others: event.others };
        return this.#followLocal();
      case "settings":
        return this.#change(event.settings);
      case "source-lost":
        return this.#lose("this node has lost the address of the session", nowMs);
      case "lost":
        return this.#lose(`${peer} does not answer any more (BFD down)`, nowMs, notice(6, 10));
      default:
        return this.#stop(event.notice, nowMs);
    }
  }

  #change(settings: SessionSettings): void {
    const { hint, random, keepaliveSeconds } = this.#options;
    this.#options = { ...settings, random, ...(hint && { hint }) };
    this.#offer.setOptions(settings);
    this.#routes.setOptions(settings);
    this.#followLocal();
    const isUp = this.#state === "established";
    if (isUp && keepaliveSeconds !== settings.keepaliveSeconds) this.#keepAlive();
  }

  #followLocal(): void {
    if (this.#state !== "established" || this.#local === undefined) return;
    this.#routes.setLocal(this.#local);
    this.#logNextHop(this.#local);
    this.#advertise();
  }

  // Connecting

  get #isWaiting(): boolean {
    return this.#state === "idle" || this.#state === "active";
  }

  #connect(nowMs: number): void {
    this.#enter("connect", nowMs);
    this.#attemptSinceMs = nowMs;
    this.#reader = new MessageReader();
    this.#peer = undefined;
    this.#do({ kind: "connect" });
    this.#do({ kind: "set-timer", name: "open", ms: openMs });
  }

  #sendOpen(local: LocalEnd, nowMs: number): void {
    if (this.#state !== "connect") return;
    this.#local = local;
    this.#enter("open-sent", nowMs);
    this.counts.opensSent += 1;
    this.#send(this.#offer.encode(local));
  }

  /** Lists the likely causes, as a router that drops packets gives no reason. */
  #explainSilence({
    failure,
    why,
  }: {
    readonly failure: ConnectionFailure;
    readonly why: string;
  }): string {
    const { peer, hasPassword, isPasswordPadded = false, hint = () => "" } = this.#options;
    const text = `${peer}: ${why}${hint(failure)}`;
    if (failure === "refused" || !hasPassword) return text;
    const space = isPasswordPadded ? " (here it has white space at an end)" : "";
    return `${text}; a password is set, which must be the same there${space}`;
  }

  /** Most routers close the connection without a NOTIFICATION if they have no such neighbour. */
  #explainClosedAtOnce(): string {
    const { peer, hint = () => "" } = this.#options;
    const here = this.#local === undefined ? "this node" : formatAddress(this.#local.address);
    return `${peer} accepts TCP but knows no neighbour ${here}, or has it switched off${hint("refused")}`;
  }

  #closed(why: string, nowMs: number): void {
    const { peer } = this.#options;
    switch (this.#state) {
      case "established":
        return this.#end(`${peer} closed the session (${why})`, nowMs);
      case "open-sent":
        // After an administrative shutdown a router sends its reason once, and only closes later connections.
        return this.#hungUp(this.#operatorsReason ?? this.#explainClosedAtOnce(), nowMs);
      case "open-confirm":
        this.#offer.restore();
        return this.#hungUp(`${peer} closed the connection after our OPEN`, nowMs);
      default:
        return undefined;
    }
  }

  #hungUp(why: string, nowMs: number): void {
    this.#fail("denied", why, nowMs);
    if (this.#operatorsReason === undefined) this.#enter("active", nowMs);
  }

  #onTimer(name: SessionTimer, nowMs: number): void {
    switch (name) {
      case "retry":
        return this.#connect(nowMs);
      case "keepalive":
        return this.#keepAlive();
      case "open":
        return this.#fail("silent", this.#explainOpenTimeout(), nowMs);
      case "end-of-rib":
        this.#isEndDelayed = false;
        return this.#markEnd();
      case "send-hold":
        return this.#end(`${this.#options.peer} has read nothing for minutes`, nowMs, notice(8, 0));
      default: {
        const why = `${this.#options.peer} was silent for ${this.#holdSeconds} s (hold timer expired)`;
        return this.#end(why, nowMs, notice(4, 0));
      }
    }
  }

  #explainOpenTimeout(): string {
    const { peer, hint = () => "" } = this.#options;
    if (this.#state === "open-confirm") {
      return `${peer} ignores this node after its OPEN; does it use ttl-security, with a router between?`;
    }
    if (this.#state === "open-sent")
      return `${peer} accepts TCP and sends no OPEN${hint("silent")}`;
    return this.#explainSilence({ failure: "silent", why: "no answer to the connection" });
  }

  // Messages

  #read(bytes: Uint8Array, nowMs: number): void {
    const { messages, fault } = this.#reader.read(bytes);
    for (const message of messages) {
      if (this.#isWaiting) return;
      this.#handle(message, nowMs);
    }
    if (fault !== undefined && !this.#isWaiting) return this.#refuse(fault, nowMs);
    // Several refresh requests in one read are answered once.
    if (messages.some(({ type }) => type === "routeRefresh")) this.#advertise();
  }

  #handle(message: BgpMessage, nowMs: number): void {
    if (message.type === "notification") {
      return this.#notified(decodeNotification(message.body), nowMs);
    }
    if (this.#state === "open-sent") {
      if (message.type === "open") return this.#opened(decodeOpen(message.body), nowMs);
      return this.#refuse(notice(5, 1), nowMs);
    }
    if (message.type === "open") return this.#refuse(notice(5, 3), nowMs);
    this.#holdOn();
    if (message.type === "keepalive") {
      this.counts.keepalivesReceived += 1;
      return this.#state === "open-confirm" ? this.#establish(nowMs) : undefined;
    }
    if (this.#state !== "established") return this.#refuse(notice(5, 2), nowMs);
    if (message.type === "routeRefresh") return this.#refresh(message.body);
    this.counts.updatesReceived += 1;
    return this.#routes.observe(message.body);
  }

  #opened(open: Open | Notice, nowMs: number): void {
    this.counts.opensReceived += 1;
    this.#operatorsReason = undefined;
    if (isNotice(open)) return this.#refuse(open, nowMs);
    const { localAsn, peerAsn, peer, role } = this.#options;
    const isInternal = open.asn === localAsn;
    if (!isExpectedAsn(open.asn, this.#options)) {
      const wanted = typeof peerAsn === "number" ? peerAsn : `an ${peerAsn} one`;
      return this.#refuse(notice(2, 2), nowMs, `${peer} has AS ${open.asn}, not ${wanted}`);
    }
    const mismatch = isInternal ? undefined : roleMismatch(role, open.capabilities.role);
    if (mismatch !== undefined) {
      return this.#refuse(notice(2, 11), nowMs, `${peer}: ${mismatch}`);
    }
    if (this.#offer.recheck(open.capabilities)) {
      this.#notify(notice(6, 6));
      return this.#retry(0, `${peer} offers a capability that it refused before`, nowMs);
    }
    this.#peer = open;
    this.#holdSeconds = Math.min(open.holdSeconds, this.#options.holdSeconds);
    this.#enter("open-confirm", nowMs);
    this.#keepAlive();
    return this.#holdOn();
  }

  /** BGP-46: only the peer's KEEPALIVE proves that it accepts the session. */
  #establish(nowMs: number): void {
    this.#enter("established", nowMs);
    this.#offer.accepted();
    this.#lastError = undefined;
    this.#notices.clear();
    this.#isWritable = true;
    this.#do({ kind: "cancel-timer", name: "open" });
    const { peer, localAsn } = this.#options;
    const fields = { event: "sessionUp", peer, localASN: localAsn, peerASN: this.#peer?.asn };
    this.#log("info", { ...fields, msg: "BGP session established" });
    if (this.#peer !== undefined && this.#local !== undefined) {
      const { asn, capabilities } = this.#peer;
      this.#routes.begin(asn, this.#offer.agreed(capabilities), this.#local);
      this.#logNextHop(this.#local);
    }
    this.#advertise();
    this.#isEndMarked = false;
    this.#isEndDelayed = this.#peer?.capabilities.gracefulRestart?.isRestarted === true;
    if (this.#isEndDelayed) this.#do({ kind: "set-timer", name: "end-of-rib", ms: endOfRibMs });
    this.#markEnd();
  }

  /** End-of-RIB makes the peer drop its stale routes, so it is sent only when all routes are known (BGP-76). */
  #markEnd(): void {
    const isDue =
      this.#areAllKnown && !this.#isEndMarked && !this.#isEndDelayed && this.#isWritable;
    if (!isDue || this.#state !== "established") return;
    this.#isEndMarked = true;
    // A restarting FRR 8 would take it for the end of its recovery, and drop the routes of neighbours that are not back yet.
    if (this.#options.restartSeconds === undefined) return;
    for (const message of this.#routes.endOfRib()) this.#update(message);
  }

  #logNextHop({ address }: LocalEnd): void {
    const family = this.#routes.familyWithoutNextHop;
    if (family === undefined || this.#isNextHopLogged) return;
    this.#isNextHopLogged = true;
    const here = `the interface of ${formatAddress(address)}`;
    const msg = `IPv${family} routes are left out: ${here} has no IPv${family} address to send as next hop`;
    this.#log("warn", { op: "advertise", peer: this.#options.peer, msg });
  }

  #notified(received: Notice, nowMs: number): void {
    this.counts.notificationsReceived += 1;
    const { code, subcode } = received;
    const { peer } = this.#options;
    const error = `${noticeText(received)}${noticeDetail(received)}`;
    const fields = { op: "readNotification", peer, code, subcode, error };
    const isNew = this.#notices.add(received, error, nowMs);
    if (isNew) this.#log("warn", { ...fields, msg: "got BGP notification" });
    const why = this.#explain(received, nowMs);
    this.#operatorsReason = isCease(received, 1, 2) ? why : undefined;
    if (this.#state === "established") {
      return this.#end(why, nowMs, undefined, code === 3 || isCease(received, 1));
    }
    // Routers that refuse a part of our OPEN are asked again at once without it (BGP-51).
    const changed = this.#offer.withdraw(received, this.#peer?.capabilities);
    if (changed === undefined || why === this.#lastError) this.#fail("denied", why, nowMs);
    else this.#retry(0, why, nowMs);
    if (this.#notices.showsOtherSpeaker(this.#options.holdSeconds, nowMs))
      this.#lastFailure = "otherSpeaker";
    if (changed !== undefined && isNew) this.#log("info", { op: "open", peer, msg: changed });
    return undefined;
  }

  #explain(received: Notice, nowMs: number): string {
    const { peer, localAsn, holdSeconds } = this.#options;
    return explainNotice(received, {
      peer,
      localAsn,
      holdSeconds,
      routerId: this.#offer.routerIdText,
      prefixes: this.#routes.sentCount,
      hasOtherSpeaker: this.#notices.showsOtherSpeaker(holdSeconds, nowMs),
    });
  }

  #refresh(body: Uint8Array): void {
    this.counts.refreshesReceived += 1;
    const family = requestedFamily(body);
    if (family !== undefined) this.#routes.resend(family);
  }

  #advertise(): void {
    if (this.#state !== "established" || !this.#isWritable) return;
    for (const message of this.#routes.difference()) this.#update(message);
  }

  /** While the peer does not read, changes are held back and merged (BGP-50). */
  #follow(isWritable: boolean): void {
    // Each blocked write reports this again. The send hold timer runs from the first report.
    if (isWritable === this.#isWritable) return;
    this.#isWritable = isWritable;
    if (isWritable) {
      this.#do({ kind: "cancel-timer", name: "send-hold" });
      this.#advertise();
      return this.#markEnd();
    }
    const ms = Math.max(minSendHoldMs, 2000 * this.#holdSeconds);
    return this.#do({ kind: "set-timer", name: "send-hold", ms });
  }

  #update(message: Uint8Array): void {
    this.counts.updatesSent += 1;
    this.#send(message);
  }

  // Timers of a session

  #keepAlive(): void {
    this.counts.keepalivesSent += 1;
    this.#send(encodeBgpMessage("keepalive"));
    if (this.#holdSeconds === 0) return;
    const { keepaliveSeconds = Infinity } = this.#options;
    // RFC 4271, 4.4: never more than one in a second, whatever `keepaliveTime` says.
    const ms = 1000 * Math.max(1, Math.min(keepaliveSeconds || Infinity, this.#holdSeconds / 3));
    this.#do({ kind: "set-timer", name: "keepalive", ms });
  }

  #holdOn(): void {
    if (this.#holdSeconds === 0) return;
    this.#do({ kind: "set-timer", name: "hold", ms: 1000 * this.#holdSeconds });
  }

  // Ending a session

  #refuse(fault: Notice, nowMs: number, why?: string): void {
    const text = why ?? `${this.#options.peer} sent what BGP does not allow: ${noticeText(fault)}`;
    if (this.#state === "established") return this.#end(text, nowMs, fault);
    this.#notify(fault);
    return this.#fail("denied", text, nowMs);
  }

  /** BFD-16: only a session that is up can be lost. */
  #lose(why: string, nowMs: number, sent?: Notice): void {
    if (this.#state === "established") this.#end(why, nowMs, sent);
  }

  /** A session that was Established is over. */
  #end(why: string, nowMs: number, sent?: Notice, areRoutesRefused = false): void {
    if (sent !== undefined) this.#notify(sent);
    const livedMs = nowMs - (this.#sinceMs ?? 0);
    this.#log("warn", {
      event: "sessionDown",
      peer: this.#options.peer,
      error: why,
      msg: "BGP session down",
    });
    this.#offer.restore();
    this.#retry(this.#delay.afterSession(livedMs, nowMs, areRoutesRefused), why, nowMs);
  }

  /** An attempt failed before the session was Established. */
  #fail(failure: AttemptFailure, why: string, nowMs: number): void {
    if (this.#isWaiting) return;
    const { peer } = this.#options;
    // The shutdown text is out of date once an attempt fails in another way.
    if (why !== this.#operatorsReason) this.#operatorsReason = undefined;
    if (why !== this.#lastError) {
      this.#log("warn", { op: "connect", peer, error: why, msg: "failed to connect to peer" });
    }
    const ms = this.#delay.afterFailure(failure, nowMs - this.#attemptSinceMs, nowMs);
    this.#retry(this.#usual(ms), why, nowMs);
    if (failure === "refused") this.#lastFailure = failure;
    if (failure === "denied") return;
    // The router is away, and may come back with another configuration.
    this.#offer.restore();
    this.#notices.clear();
    this.#enter("active", nowMs);
  }

  /** `connectTime` replaces the back-off (BGP-84). */
  #usual(ms: number): number {
    const { connectSeconds } = this.#options;
    return connectSeconds === undefined ? ms : 1000 * Math.min(Math.max(connectSeconds, 1), 0xffff);
  }

  #retry(ms: number, why: string, nowMs: number): void {
    this.#lastError = why;
    this.#lastFailure = "other";
    this.#leave(nowMs);
    this.#do({ kind: "set-timer", name: "retry", ms });
  }

  #stop(sent: Notice | undefined, nowMs: number): void {
    if (sent !== undefined && this.#state !== "connect" && !this.#isWaiting) {
      this.#notify(sent);
    }
    this.#leave(nowMs);
    this.#do({ kind: "cancel-timer", name: "retry" });
  }

  #leave(nowMs: number): void {
    this.#enter("idle", nowMs);
    this.#routes.end();
    this.#do({ kind: "close" });
    for (const name of ["open", "hold", "keepalive", "send-hold", "end-of-rib"] as const) {
      this.#do({ kind: "cancel-timer", name });
    }
  }

  #notify(sent: Notice): void {
    this.counts.notificationsSent += 1;
    this.#send(encodeNotification(sent));
  }

  #enter(state: SessionState, nowMs: number): void {
    const isChange = (state === "established") !== (this.#state === "established");
    this.#state = state;
    // Further attempts do not change the time since which the session is down.
    if (isChange || this.#sinceMs === undefined) this.#sinceMs = nowMs;
  }

  #log(level: "info" | "warn", fields: Readonly<Record<string, unknown>>): void {
    this.#do({ kind: "log", level, fields });
  }

  #send(bytes: Uint8Array): void {
    this.#do({ kind: "send", bytes });
  }

  #do(command: SessionCommand): void {
    this.#commands.push(command);
  }
}

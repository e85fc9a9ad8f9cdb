/** Judges whether this node could serve clients of the address, by the checks of its API server (CP-11, CP-18). */
import type { PodFault, PodState } from "./pod-report.ts";

export type ServerAnswer =
  | { readonly kind: "refused" | "silent" }
  | {
      readonly kind: "answer";
      readonly status: number;
      readonly body: string;
      /** The server's time, by which it also judges the certificates of its clients. It has whole seconds. */
      readonly dateMs: number;
      readonly certificate: ShownCertificate;
    };

export interface ShownCertificate {
  readonly fromMs: number;
  readonly toMs: number;
  /** The same times as texts. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** A digest. */
  readonly issuer?: string | undefined;
  readonly hasAddress: boolean;
}

export interface ServerCheck {
  /** To `/readyz`. */
  readonly answer: ServerAnswer;
  /** Only on the owner: false if the server takes connections at the node's address and not at the control plane's. */
  readonly servesAddress?: boolean | undefined;
  /** The server listens only on these other addresses. */
  readonly boundTo?: string | undefined;
  readonly closedPorts?: readonly number[] | undefined;
  /** Only after a refusal of `/readyz`: whether the node has a working connection to etcd. */
  readonly reachesEtcd?: boolean | undefined;
}

/** Why the state is not `ready`. */
export type UnreadyCause = "refused" | "shutdown" | "silent" | "status" | "etcd";

const steadyMs = 30_000;
/** A server that starts forbids everything until it has read the roles from etcd. If it cannot, it exits after some 30 s. */
const startMs = 40_000;
/** A server that starts between two requests seems to miss the address. */
const unservedMs = 2000;
/** The witnesses may learn of a new owner before the former one does, and then miss nothing. */
const clearedMs = 1000;
/** Only an owner can try the address, so a node that has failed is tried again, ever more rarely. */
const doubtsMs = { first: 60_000, longest: 3_600_000 } as const;

const nextDoubtMs = (lastMs: number, agoMs: number): number =>
  agoMs < 2 * doubtsMs.longest ? Math.min(2 * lastMs, doubtsMs.longest) : doubtsMs.first;

export const isRefusal = (answer: ServerAnswer): boolean =>
  answer.kind === "answer" && (answer.status === 401 || answer.status === 403);

const isBoundElsewhere = ({ servesAddress, boundTo }: ServerCheck): boolean =>
  servesAddress !== true && boundTo !== undefined;

export class NodeHealth {
  check: ServerCheck = { answer: { kind: "refused" } };
  cause: UnreadyCause | undefined = "refused";
  faults: readonly PodFault[] = [];
  /** What it has shown counts while the server is silent. */
  lastAnswer: Extract<ServerAnswer, { kind: "answer" }> | undefined;
  /** How often the server has stopped being ready, since it was last steady. */
  lapses = 0;
  hasServed = false;
  #hadEtcd = false;
  #outvoted: string | undefined;
  #closedMs = -Infinity;
  /** What the last status 403 meant. Undefined after any other status. */
  #forbids: "at-start" | "always" | undefined;
  #unreadyMs = -Infinity;
  #servedMs: number | undefined;
  #doubt = { ms: 0, sinceMs: -Infinity, untilMs: -Infinity };

  get state(): PodState {
    if (this.cause === undefined) return "ready";
    return this.cause === "refused" || this.cause === "shutdown" ? "down" : "unready";
  }

  /** `isMissed`: this node is the owner, and no other member can connect to the address. `issuers`: those of the other members. */
  update(
    check: ServerCheck,
    isMissed: boolean,
    nowMs: number,
    issuers: readonly (string | undefined)[] = [],
  ): void {
    this.#noteStart(check.answer, nowMs);
    const cause = this.#causeOf(check);
    if (nowMs - this.#unreadyMs > steadyMs) this.lapses = 0;
    if (cause !== undefined && this.cause === undefined) this.lapses++;
    if (cause !== undefined) this.#unreadyMs = nowMs;
    [this.check, this.cause] = [check, cause];
    this.hasServed ||= cause === undefined;
    const { answer, closedPorts = [] } = check;
    if (answer.kind === "answer") this.lastAnswer = answer;
    const last = this.lastAnswer;
    const faults = {
      unsteady: this.lapses > 0,
      blind: this.#isBlind,
      unnamed: last?.certificate.hasAddress === false,
      expired:
        last !== undefined &&
        (last.dateMs + 1000 < last.certificate.fromMs || last.dateMs > last.certificate.toMs),
      port: closedPorts.length > 0,
      doubted: this.#doubtsAddress(check, isMissed, nowMs),
      address: isBoundElsewhere(check),
      issuer: this.#isOfOtherIssuer(issuers),
    };
    this.faults = (Object.keys(faults) as (keyof typeof faults)[]).filter((name) => faults[name]);
  }

  /** The pod does not know which CA clients trust, so the majority decides. That still counts when one of them has failed. */
  #isOfOtherIssuer(issuers: readonly (string | undefined)[]): boolean {
    const own = this.lastAnswer?.certificate.issuer;
    const isOfMost = (issuer: string | undefined): boolean =>
      issuer !== undefined &&
      2 * issuers.filter((other) => other === issuer).length > issuers.length + 1;
    if (issuers.includes(own)) this.#outvoted = undefined;
    if (issuers.some((issuer) => issuer !== own && isOfMost(issuer))) this.#outvoted = own;
    return own !== undefined && own === this.#outvoted;
  }

  get #isBlind(): boolean {
    return (
      this.lastAnswer !== undefined && isRefusal(this.lastAnswer) && this.#forbids !== "at-start"
    );
  }

  #noteStart(answer: ServerAnswer, nowMs: number): void {
    if (answer.kind === "refused") this.#closedMs = nowMs;
    if (answer.kind !== "answer") return;
    if (answer.status !== 403) this.#forbids = undefined;
    else if (this.#forbids !== "always")
      this.#forbids = nowMs - this.#closedMs < startMs ? "at-start" : "always";
  }

  #causeOf({ answer, reachesEtcd }: ServerCheck): UnreadyCause | undefined {
    // Where etcd has another port, or there is none, no connection was ever seen.
    this.#hadEtcd ||= reachesEtcd === true;
    if (answer.kind !== "answer") return answer.kind;
    const { status, body } = answer;
    if (body.includes("[-]shutdown")) return "shutdown";
    if (this.#forbids === "at-start") return "status";
    if (isRefusal(answer)) return this.#hadEtcd && reachesEtcd === false ? "etcd" : undefined;
    return status === 200 ? undefined : "status";
  }

  #doubtsAddress(check: ServerCheck, isMissed: boolean, nowMs: number): boolean {
    const { servesAddress } = check;
    const doubt = this.#doubt;
    this.#servedMs ??= nowMs;
    // This cause is known, and ends with its repair.
    const isBound = isBoundElsewhere(check);
    if (this.cause !== undefined || isBound || (servesAddress !== false && !isMissed))
      this.#servedMs = nowMs;
    else if (nowMs - this.#servedMs >= unservedMs) {
      if (doubt.sinceMs < this.#servedMs) doubt.ms = nextDoubtMs(doubt.ms, nowMs - doubt.sinceMs);
      [doubt.sinceMs, doubt.untilMs] = [nowMs, nowMs + doubt.ms];
    }
    // What the owner has tried counts more than the list of sockets: a rule may lead the address to another one.
    if (servesAddress === true && nowMs - doubt.sinceMs >= clearedMs && !isMissed)
      doubt.untilMs = -Infinity;
    return nowMs < doubt.untilMs;
  }
}

/** Decides whether this node has the address of the control plane (CP-11 to CP-13, CP-18 to CP-20). */
import { compareText } from "../../base/index.ts";
import type { MacAddress } from "../../protocols/ip/index.ts";
import type { ElectionCommand, ElectionEvent, ElectionOptions } from "./election-messages.ts";
import { Handover, type MoveOutcome } from "./handover.ts";
import { lifetimesMs, OtherHolders } from "./other-holders.ts";
import { OwnerPatience, patienceMs } from "./patience.ts";
import {
  formatReport,
  harmOf,
  hasFault,
  canServe,
  ownersFirst,
  parseReport,
  type PodMember,
  rankOf,
  successorsAmong,
} from "./pod-report.ts";
import { NodeHealth } from "./server-health.ts";
import { type OutsideHolder, type ProbedPort, Vacancy } from "./vacancy.ts";

type EventOf<Kind> = Extract<ElectionEvent, { kind: Kind }>;
type Periodic = "announce" | "ask" | "witness" | "let-go";

/** The time to find the other members. */
const settleMs = 1500;
/** After a partition the members come back one by one. */
const reunionMs = 5000;
const blinkMs = 1000;
/** Events come at least twice a second. After a longer pause of this process the reports of the others are old. */
const pauseMs = 1500;
/** Each successor waits this much longer than the one before it, which may not see what it sees. */
const turnMs = 2000;
/** An API server that restarts is back by then, or it is of no use to hold the address for it. */
const loneMs = 5000;
/** Anybody can send a stranger's report, so it may cost the address only once in this time. */
const letGoEveryMs = 60_000;
const announcing = { everyMs: 1000, forMs: 5000, atRestMs: 10_000 } as const;
const asking = { everyMs: 2000, urgentMs: 300, answerCountsMs: 5000 } as const;
const witnessing = { everyMs: 2000, misses: 2 } as const;

export class OwnerElection {
  readonly health = new NodeHealth();
  readonly holders = new OtherHolders();
  readonly #options: ElectionOptions;
  readonly #vacancy: Vacancy;
  readonly #handover = new Handover();
  readonly #patience = new OwnerPatience();
  readonly #commands: ElectionCommand[] = [];
  /** When each periodic thing was done last. */
  readonly #doneMs = new Map<Periodic, number>();
  #self: PodMember;
  #others: readonly PodMember[] = [];
  #nowMs = 0;
  #startedMs: number | undefined;
  #highestTerm: number;
  #isForeign = false;
  #reachableMs = -Infinity;
  /** The last times without another member, and with an API server that was not down. */
  #aloneMs = -Infinity;
  #upMs = -Infinity;
  #tookMs = -Infinity;
  #resumedMs = -Infinity;
  #announcesUntilMs = -Infinity;
  /** The member on which another program had the address last. Its open connections go on if it takes the address at once. */
  #heir: { readonly name: string; readonly untilMs: number } | undefined;
  #misses = 0;
  /** What the last commands of these kinds have said. */
  #told: { report?: string; answersFor?: MacAddress | undefined; keeper?: string | undefined } = {};

  constructor(options: ElectionOptions) {
    const term = options.isInherited ? 0 : undefined;
    this.#options = options;
    this.#highestTerm = options.firstTerm ?? 0;
    this.#vacancy = new Vacancy(options, this.holders);
    this.#self = { name: options.self, state: "down", term, faults: [], macs: [], addresses: [] };
  }

  get self(): PodMember {
    return this.#self;
  }

  get strangers(): readonly PodMember[] {
    return this.holders.strangers;
  }

  /** The best first. */
  get members(): readonly PodMember[] {
    return [this.#self, ...this.#others].sort(ownersFirst);
  }

  /** An offer that was taken ends a term, or each of the two might give way to the other. */
  get owner(): PodMember | undefined {
    const owners = this.members.filter(({ term }) => term !== undefined);
    return owners.find(({ offer }) => owners.every(({ name }) => name !== offer)) ?? owners[0];
  }

  /** Who has the address while no member is its owner. */
  get outsideHolder(): OutsideHolder | undefined {
    return this.#vacancy.holder;
  }

  /** For the owner: the other machines that answer for the address. */
  get secondHolders(): readonly MacAddress[] {
    const sinceMs = Math.max(this.#tookMs, this.#nowMs - asking.answerCountsMs);
    return this.#self.term === undefined ? [] : this.holders.answeredAfter(sinceMs);
  }

  get lifetimeAtStopMs(): number {
    return lifetimesMs[
      this.#others.some(({ state }) => state === "ready") ? "usual" : "withoutSuccessor"
    ];
  }

  handle(event: ElectionEvent, nowMs: number): ElectionCommand[] {
    if (this.#startedMs !== undefined && nowMs - this.#nowMs > pauseMs) this.#resumedMs = nowMs;
    this.#nowMs = nowMs;
    const before = this.members;
    this.#learn(event);
    this.#compare(before);
    if (this.#others.length === 0) this.#aloneMs = nowMs;
    if (event.kind === "checked") this.#startedMs ??= nowMs;
    if (event.kind === "probed") this.#probed(event.port);
    if (nowMs - (this.#startedMs ?? nowMs) >= settleMs) this.#elect();
    this.#forgetMisses();
    this.#tell();
    return this.#commands.splice(0);
  }

  #learn(event: ElectionEvent): void {
    if (event.kind === "checked") this.#checked(event);
    if (event.kind === "node") {
      this.#isForeign = event.isForeign;
      this.#set({ macs: event.macs, addresses: event.addresses });
    }
    if (event.kind === "key") this.#set({ key: event.digest });
    if (event.kind === "members")
      this.#others = Array.from(event.reports, ([name, text]) => ({ name, ...parseReport(text) }));
    if (event.kind === "strangers") this.holders.strangers = event.strangers;
    if (event.kind === "sighted") this.#sighted(event);
    if (event.kind === "witnessed") this.#witnessed(event);
    if (event.kind === "passing") this.#passing(event);
    if (event.kind === "move") this.#move(event);
  }

  /** Changes this pod's report. */
  #set(fields: Partial<PodMember> = {}): void {
    const { offer, keeps } = this.#handover;
    const faults = [...this.health.faults, ...(this.#isForeign ? ["foreign" as const] : [])];
    this.#self = { ...this.#self, offer, keeps, faults, ...fields };
  }

  #checked({ check, isReachable, connections }: EventOf<"checked">): void {
    const nowMs = this.#nowMs;
    // That a node without its link misses the address says nothing about its firewall.
    this.health.update(
      isReachable ? check : { ...check, servesAddress: undefined },
      isReachable && this.#isMissed(),
      nowMs,
      this.#others.map(({ issuer }) => issuer),
    );
    this.#set({ issuer: this.health.lastAnswer?.certificate.issuer });
    if (isReachable) this.#reachableMs = nowMs;
    this.#set({ state: nowMs - this.#reachableMs < blinkMs ? this.health.state : "cut-off" });
    if (this.#self.state !== "down") this.#upMs = nowMs;
    const why = this.#isKeeping && this.#handover.review(this.#self, connections, nowMs);
    if (!why) return;
    this.#handover.end();
    this.#release(`it kept open connections, and ${why}`);
  }

  get #isKeeping(): boolean {
    return this.#self.term === undefined && this.#self.keeps !== undefined;
  }

  /** Beside a second holder the witnesses may have met that one. */
  #isMissed(): boolean {
    const { name, term } = this.#self;
    const witnesses = this.#others.filter(({ faults, state }) => faults && state !== "cut-off");
    if (term === undefined || witnesses.length === 0 || this.secondHolders.length > 0) return false;
    return witnesses.every(({ misses }) => misses === name);
  }

  #sighted({ mac, isForOwnAddress }: EventOf<"sighted">): void {
    if (this.holders.sighted(mac, isForOwnAddress, this.#nowMs))
      this.#commands.push({ kind: "ask", ownToo: true });
  }

  #witnessed({ owner, isReached }: EventOf<"witnessed">): void {
    if (owner !== this.owner?.name) return;
    this.#misses = isReached ? 0 : this.#misses + 1;
    this.#set({ misses: this.#misses >= witnessing.misses ? owner : undefined });
  }

  #passing({ to, works }: EventOf<"passing">): void {
    if (to !== this.#told.keeper) return;
    this.#set({ passesTo: works ? to : undefined });
    const { owner } = this;
    if (owner?.name === to && owner.offer === this.#self.name && canServe(this.#self))
      this.#take(`node ${to} has handed it over`, true);
  }

  #move({ to, unreached = [] }: EventOf<"move">): void {
    if (this.owner !== this.#self)
      return this.#report({ kind: "not-moved", why: "this node has just lost it" });
    const doubted = (member: PodMember): PodMember =>
      member.faults && unreached.includes(member.name)
        ? { ...member, faults: ["doubted"] }
        : member;
    const why = this.#handover.begin(this.#self, this.#others.map(doubted), to, this.#nowMs);
    this.#report(why === undefined ? undefined : { kind: "not-moved", why });
  }

  #report(outcome: MoveOutcome | undefined): void {
    if (outcome) this.#commands.push(outcome);
    this.#set();
  }

  /** Notes what has changed among the members. */
  #compare(before: readonly PodMember[]): void {
    const { members } = this;
    const terms = members.flatMap(({ term }) => term ?? []);
    this.#highestTerm = Math.max(this.#highestTerm, ...terms);
    this.#vacancy.hadOwner ||= terms.length > 0;
    this.holders.setMembers(members, this.#nowMs);
    const [had, has] = [holdersAmong(before), holdersAmong(members)];
    if (had === has && members.length <= before.length) return;
    const former = before.find(({ term }) => term !== undefined)?.name;
    if (terms.length === 0 && members.some(({ name }) => name === former))
      this.#vacancy.givenUp(this.#nowMs);
    // Clients on the other side of a partition may know another MAC address.
    this.#announceFor(announcing.forMs);
    this.#doneMs.delete("ask");
    const heir = before.find(
      ({ name, faults }) => faults?.includes("foreign") && !has.includes(` ${name}:`),
    );
    if (heir === undefined) return;
    this.#heir = { name: heir.name, untilMs: this.#nowMs + turnMs };
    this.#vacancy.hadOwner = true;
    this.#vacancy.reset();
  }

  #elect(): void {
    const { owner } = this;
    if (owner === undefined) return this.#seek();
    this.#vacancy.reset();
    if (owner === this.#self) return this.#keep();
    if (this.#self.term !== undefined) return this.#release(`node ${owner.name} has it`, owner);
    const via = this.#isKeeping ? owner.macs[0] : undefined;
    if (owner.state === "ready" && this.#isDue("witness", witnessing.everyMs))
      this.#commands.push({ kind: "witness", owner: owner.name, via });
    this.#challenge(owner);
  }

  /** How much longer than the best successor this node waits. */
  #turnMs(): number {
    const heir = this.#heir && this.#nowMs < this.#heir.untilMs ? this.#heir.name : undefined;
    const isHeir = (member: PodMember): number => Number(member.name === heir && canServe(member));
    const successors = successorsAmong(this.members).sort((a, b) => isHeir(b) - isHeir(a));
    const turn = successors.indexOf(this.#self);
    return turn < 0 ? Infinity : turn * turnMs;
  }

  #challenge(owner: PodMember): void {
    const overdueMs = this.#patience.overdueMs(owner.name, owner, this.#self, this.#nowMs);
    if (this.#nowMs - this.#resumedMs < turnMs) return;
    // Without a new term this node would give way to a ready owner at once.
    if (overdueMs < this.#turnMs() || (owner.state === "ready" && !this.#isSound())) return;
    const reasons = {
      "cut-off": `clients cannot reach node ${owner.name}`,
      ready: `node ${owner.name} does not serve all clients`,
      down: `the API server of node ${owner.name} is down`,
      unready: `the API server of node ${owner.name} is unready`,
    };
    this.#take(reasons[owner.state]);
  }

  /** Only the owner's pod may be gone, while its node goes on serving. */
  #seek(): void {
    this.#patience.reset();
    // Another program may not announce the address again after an owner has given way to it.
    if (this.#isForeign) return this.#announce(false);
    this.#ask(asking.urgentMs);
    const probe = this.#vacancy.nextProbe(this.#turnMs() === 0, this.#isKeeping, this.#nowMs);
    if (probe) this.#commands.push(probe);
  }

  #probed(port: ProbedPort): void {
    const freeMs = this.#vacancy.probed(port, this.#isKeeping, this.#nowMs);
    if (freeMs === undefined || this.owner !== undefined || this.#isUseless()) return;
    // A server that is ready on and off may be ready again just after its node has let go.
    const hasLetGo = this.#nowMs - (this.#doneMs.get("let-go") ?? -Infinity) < 4 * turnMs;
    const waitMs = this.#turnMs() + (hasLetGo || this.#betterStranger() ? 2 * turnMs : 0);
    if (freeMs >= waitMs) this.#take("no API server answers at the address");
  }

  /** Pods with another key may be waiting unheard. Before the cluster exists the address does not wait for a server. */
  #isUseless(): boolean {
    const isDown = this.#self.state === "down" && this.#nowMs - this.#upMs >= loneMs;
    return isDown && this.health.hasServed && this.#others.length === 0;
  }

  /** Only a node that cannot serve believes a stranger. */
  #betterStranger(): PodMember | undefined {
    if (canServe(this.#self)) return undefined;
    const isBetter = (other: PodMember): boolean => patienceMs(this.#self, other) !== undefined;
    return this.strangers.find((other) => other.state === "ready" && isBetter(other));
  }

  /** A node that may be cut off takes no new term, so it gives way when the partition heals. A BGP session proves that it is not. */
  #isSound(): boolean {
    const isUnited = this.#options.isRouted || this.#nowMs - this.#aloneMs >= reunionMs;
    return this.#self.state === "ready" && isUnited;
  }

  #take(why: string, isSound = this.#isSound()): void {
    const term = isSound ? ++this.#highestTerm : 0;
    if (this.#self.term === undefined) this.#tookMs = this.#nowMs;
    this.#handover.end();
    this.#set({ term });
    this.#commands.push({ kind: "hold", term, why }, { kind: "announce" });
    this.#announceFor(announcing.forMs);
    this.#doneMs.set("announce", this.#nowMs);
  }

  #release(why: string, to?: PodMember): void {
    const outcome = this.#handover.released(this.#self, to, this.#nowMs);
    this.#set({ term: undefined });
    this.#commands.push({ kind: this.#isKeeping ? "keep" : "release", why });
    this.#report(outcome);
  }

  #keep(): void {
    this.#report(this.#handover.expire(this.#nowMs));
    const why = this.#whyGiveWay() ?? this.#whyLetGo();
    if (why !== undefined) return this.#release(why);
    const { state, term = 0, offer } = this.#self;
    if (this.#isSound() && offer === undefined && (term === 0 || term < this.#highestTerm))
      return this.#take("its API server is ready");
    const hasRival = this.strangers.some((other) => other.term !== undefined);
    this.#ask(hasRival ? asking.urgentMs : asking.everyMs);
    // The new owner may have announced itself already.
    if (offer !== undefined) return;
    // A node that is alone and not ready is probably cut off, and would draw clients when its link returns.
    if (state === "ready" || this.#others.length > 0) this.#announce(true);
  }

  /** To a second holder that is known to serve. Against any other the owner defends the address (RFC 5227 section 2.4). */
  #whyGiveWay(): string | undefined {
    if (this.#isForeign) return "another program has put it on this node";
    const { secondHolders } = this;
    const answers = ({ macs }: PodMember): boolean =>
      macs.some((mac) => secondHolders.includes(mac));
    const foreign = this.#others.find((other) => other.state === "ready" && answers(other));
    if (foreign) return `another program has put it on node ${foreign.name}`;
    const self = { ...this.#self, name: this.#self.addresses[0] ?? "" };
    const rival = this.strangers.find(
      (other) => other.term !== undefined && answers(other) && rivalsFirst(other, self) < 0,
    );
    return rival && `the pod at ${rival.name} has it too`;
  }

  #whyLetGo(): string | undefined {
    if (this.#isUseless()) return "its API server is down, and no other pod is in the ring";
    const ready = this.strangers.filter(({ state }) => state === "ready");
    const [other] = ready.sort((a, b) => harmOf(a) - harmOf(b));
    const isSteady = (member: PodMember): boolean => !hasFault(member, "unsteady");
    if (other === undefined || this.#others.filter(isSteady).some(canServe)) {
      this.#patience.reset();
      return undefined;
    }
    const overdueMs = this.#patience.overdueMs(other.name, this.#self, other, this.#nowMs);
    const letsGo = overdueMs >= 0 && this.#betterStranger() && this.#isDue("let-go", letGoEveryMs);
    return letsGo ? `it cannot serve, and the pod at ${other.name} can` : undefined;
  }

  #ask(everyMs: number): void {
    if (this.#options.isRouted || !this.#isDue("ask", everyMs)) return;
    const ownToo = this.holders.answeredAfter(this.#nowMs - asking.answerCountsMs).length > 0;
    this.#commands.push({ kind: "ask", ownToo });
  }

  /** A second holder draws clients until its last answer, and one that was never seen may have. */
  #announce(atRestToo: boolean): void {
    const isUrgent = this.#nowMs <= this.#announcesUntilMs || this.secondHolders.length > 0;
    const atRestMs = atRestToo ? announcing.atRestMs : Number.NaN;
    if (this.#isDue("announce", isUrgent ? announcing.everyMs : atRestMs))
      this.#commands.push({ kind: "announce" });
  }

  #announceFor(ms: number): void {
    this.#doneMs.delete("announce");
    this.#announcesUntilMs = Math.max(this.#announcesUntilMs, this.#nowMs + ms);
  }

  #isDue(what: Periodic, everyMs: number): boolean {
    const isDue = this.#nowMs - (this.#doneMs.get(what) ?? -Infinity) >= everyMs;
    if (isDue) this.#doneMs.set(what, this.#nowMs);
    return isDue;
  }

  /** Failed connections count only against the owner that had the address then, and was ready. */
  #forgetMisses(): void {
    const { owner } = this;
    const isWitness = owner?.state === "ready" && owner !== this.#self;
    if (!isWitness || owner.name !== (this.#self.misses ?? owner.name)) {
      this.#misses = 0;
      this.#set({ misses: undefined });
    }
  }

  /** Gives the commands for what has changed. */
  #tell(): void {
    const answersFor = this.owner ? undefined : this.#vacancy.holder?.former?.macs[0];
    if (answersFor !== this.#told.answersFor)
      this.#commands.push({ kind: "answer-for", mac: answersFor });
    const keeper = this.#handover.passesTo(this.#self, this.#others, this.#nowMs);
    if (keeper?.name !== this.#told.keeper) {
      this.#set({ passesTo: undefined });
      this.#commands.push({ kind: "pass-to", keeper });
    }
    const report = formatReport(this.#self);
    if (report !== this.#told.report) this.#commands.push({ kind: "publish", report });
    this.#told = { report, answersFor, keeper: keeper?.name };
  }
}

/** Who has the address in any way, as a text to compare. */
function holdersAmong(members: readonly PodMember[]): string {
  return members
    .filter((member) => (member.term ?? member.keeps) !== undefined || hasFault(member, "foreign"))
    .map(({ name, term }) => ` ${name}:${term}`)
    .sort()
    .join("");
}

/** Of the owners of two rings the first stays. */
function rivalsFirst(a: PodMember, b: PodMember): number {
  const byTerm = (b.term ?? 0) - (a.term ?? 0);
  return rankOf(b) - rankOf(a) || harmOf(a) - harmOf(b) || byTerm || compareText(a.name, b.name);
}

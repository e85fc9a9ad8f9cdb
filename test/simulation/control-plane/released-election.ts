/** The election of the last release before pods told their faults, as far as other pods can notice it. */
import type { ElectionCommand, ElectionEvent } from "../../../src/announce/control-plane/index.ts";
import type { ElectionOptions } from "../../../src/announce/control-plane/election-messages.ts";
import {
  ownersFirst,
  parseReport,
  type PodMember,
  type PodState,
} from "../../../src/announce/control-plane/pod-report.ts";

export class ReleasedElection {
  readonly lifetimeAtStopMs = 60_000;
  self: PodMember;
  readonly #isRouted: boolean;
  readonly #commands: ElectionCommand[] = [];
  #others: readonly PodMember[] = [];
  #published = "";
  #nowMs = 0;
  #highestTerm = 0;
  #hadOwner = false;
  #isProbing = false;
  #startedMs: number | undefined;
  #betterMs: number | undefined;
  readonly #lastMs = { reachable: -Infinity, alone: -Infinity, announced: -Infinity };
  #announcesUntilMs = -Infinity;

  constructor({ self, isInherited, isRouted }: ElectionOptions) {
    this.self = { name: self, ...parseReport(isInherited ? "down,0" : "down,") };
    this.#isRouted = isRouted;
  }

  get members(): readonly PodMember[] {
    return [this.self, ...this.#others].sort(ownersFirst);
  }

  handle(event: ElectionEvent, nowMs: number): ElectionCommand[] {
    if (!["checked", "members", "probed"].includes(event.kind)) return [];
    this.#nowMs = nowMs;
    this.#startedMs ??= nowMs;
    if (event.kind === "checked") this.#checked(event);
    if (event.kind === "members") this.#setMembers(event.reports);
    if (this.#others.length === 0) this.#lastMs.alone = nowMs;
    if (event.kind === "probed") this.#probed(event.port);
    else if (nowMs - this.#startedMs >= 1500) this.#elect();
    const report = `${this.self.state},${this.self.term ?? ""}`;
    if (report !== this.#published) this.#commands.push({ kind: "publish", report });
    this.#published = report;
    return this.#commands.splice(0);
  }

  #checked({ check: { answer }, isReachable }: ElectionEvent & { kind: "checked" }): void {
    if (isReachable) this.#lastMs.reachable = this.#nowMs;
    const isReady = answer.kind === "answer" && answer.status < 500;
    const state: PodState = isReady ? "ready" : answer.kind === "refused" ? "down" : "unready";
    this.self = {
      ...this.self,
      state: this.#nowMs - this.#lastMs.reachable < 1000 ? state : "cut-off",
    };
  }

  #setMembers(reports: ReadonlyMap<string, string>): void {
    const before = this.#others;
    this.#others = Array.from(reports, ([name, text]) => ({ name, ...parseReport(text) }));
    const terms = this.#others.flatMap(({ term }) => term ?? []);
    this.#highestTerm = Math.max(this.#highestTerm, ...terms);
    this.#hadOwner ||= terms.length > 0;
    if (reports.size > before.length || terms.length > 0 || before.some(isOwner))
      this.#announceFor(5000);
  }

  #elect(): void {
    const { members, self } = this;
    const [owner, isBest] = [members.find(isOwner), members[0] === self];
    if (!isBest || owner === undefined || owner === self) this.#betterMs = undefined;
    if (owner === self) return this.#keep();
    if (isOwner(self)) {
      this.self = { ...self, term: undefined };
      this.#commands.push({ kind: "release", why: "another has it" });
    } else if (isBest) this.#seek(owner);
  }

  #seek(owner: PodMember | undefined): void {
    if (owner) {
      this.#betterMs ??= this.#nowMs;
      if (owner.state !== "unready" || this.#nowMs - this.#betterMs >= 5000) this.#take();
    } else if (!this.#isProbing) {
      this.#isProbing = true;
      this.#commands.push({ kind: "probe", waitMs: this.#hadOwner ? 150 : 1200 });
    }
  }

  #probed(port: string): void {
    this.#isProbing = false;
    if (this.members.some(isOwner) || this.members[0] !== this.self) return;
    const isAbandoned = port === "refused" && (this.#hadOwner || this.#isRouted);
    if (isAbandoned) this.#announceFor(60_000);
    if (isAbandoned || port === "silent") this.#take();
  }

  get #isSound(): boolean {
    return (
      this.self.state === "ready" && (this.#isRouted || this.#nowMs - this.#lastMs.alone >= 5000)
    );
  }

  #take(): void {
    const term = this.#isSound ? ++this.#highestTerm : 0;
    this.self = { ...this.self, term };
    this.#commands.push({ kind: "hold", term, why: "it is the best" }, { kind: "announce" });
    this.#announceFor(5000);
  }

  #keep(): void {
    const { state, term = 0 } = this.self;
    if (this.#isSound && (term === 0 || term < this.#highestTerm)) return this.#take();
    if (state !== "ready" && this.#others.length === 0) return;
    if (this.#nowMs > this.#announcesUntilMs || this.#nowMs - this.#lastMs.announced < 1000) return;
    this.#lastMs.announced = this.#nowMs;
    this.#commands.push({ kind: "announce" });
  }

  #announceFor(ms: number): void {
    this.#lastMs.announced = -Infinity;
    this.#announcesUntilMs = Math.max(this.#announcesUntilMs, this.#nowMs + ms);
  }
}

const isOwner = ({ term }: PodMember): boolean => term !== undefined;

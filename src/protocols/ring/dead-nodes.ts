/**
 * Finds out whether a node died together with its speaker. A dead speaker proves nothing about its node, so each
 * speaker asks the node itself, and sends the result to the watchers of the dead member. A node counts as dead if more
 * than half of the ring get no answer, and have had none for longer than a node stands still.
 */
import { type GossipCommand, isUsable, type Member, socketAddressOf } from "../memberlist/index.ts";
import { encodeDetectorMessage, type NodeMessage } from "./detector/detector-messages.ts";
import type { CheckNodeCommand, GossipTools } from "./detector/detector-tools.ts";
import { decodeSpeakerMeta } from "./speaker-meta.ts";
import { watchersOf } from "./watchers.ts";

export type DeadNodeCommand =
  | GossipCommand
  | CheckNodeCommand
  /** The node answers this speaker. Only one speaker gets this command. */
  | { readonly kind: "node-alive"; readonly node: string }
  /** The node is dead. Only one or two speakers get this command. */
  | {
      readonly kind: "node-dead";
      readonly node: string;
      /** The speakers that get no answer, of `speakers` in all. */
      readonly silentFor: readonly string[];
      readonly speakers: number;
    }
  /** So many nodes are silent at once that the network must be the reason. Nothing follows. */
  | {
      readonly kind: "network-fault";
      readonly nodes: readonly string[];
      readonly speakers: number;
      /** This speaker may be the one that is cut off. Of a majority only one speaker gets this command. */
      readonly isInMinority: boolean;
    };

export interface StallTimes {
  /** How long a node that is silent may only stand still, as a virtual machine does for a snapshot. */
  readonly stallMs: number;
  /** How long a member has been silent when it is found dead. */
  readonly failoverMs: number;
}

const markTimer = "dead-node ";
const checkTimer = "check-node ";
/** A node may die after its speaker, and a vote may be lost. So the request is repeated, and old votes expire. */
const checkAgainMs = 1000;
const voteMs = 3000;
/** The time for the first watcher before the second one acts, and for further deaths to become known. */
const graceMs = 1500;

/** What is known about the node of a dead member. */
interface NodeCase {
  /** The speakers that get no answer from it, with the time of their last vote. The oldest comes first. */
  readonly votes: Map<string, number>;
  /** The first watcher when this speaker last voted. */
  votedTo?: string | undefined;
  /** Whether it answered this speaker the last time. */
  answers: boolean;
  /** From when on this speaker votes, if the node stays silent. */
  voteFromMs?: number;
  /** `waiting`: a majority agrees, and the timer runs. `closed`: this speaker does nothing more about it. */
  state: "open" | "waiting" | "closed";
  /** It is closed because the pods are marked. They are restored when the node answers, which opens it again. */
  isMarked?: boolean;
}

/** What follows from the table of members. A watcher needs it for the vote of each of them. */
interface TableFacts {
  /** A member that is forgotten changes the table without an event. */
  readonly size: number;
  /** The members that have not left. */
  readonly speakers: number;
  /** By the dead node. */
  readonly watchers: Map<string, readonly string[]>;
}

export class DeadNodes {
  readonly #tools: GossipTools;
  readonly #times: StallTimes;
  readonly #cases = new Map<string, NodeCase>();
  #pods = 0;
  #facts: TableFacts | undefined;

  constructor(tools: GossipTools, times: StallTimes = { stallMs: 0, failoverMs: 0 }) {
    this.#tools = tools;
    this.#times = times;
  }

  /** The number of speaker pods, including those of dead nodes. */
  setPods(count: number): void {
    this.#pods = count;
  }

  onMember(change: "join" | "leave" | "update", { name }: Member): DeadNodeCommand[] {
    this.#facts = undefined;
    if (change !== "leave") return this.#forget(name);
    // Votes that went to this member are lost, so they are cast again.
    const unheard = [...this.#cases].flatMap(([node, { votedTo, state }]) =>
      state !== "closed" && votedTo === name ? node : [],
    );
    return [name, ...unheard]
      .filter((node) => this.#isDead(node))
      .map((node) => ({ kind: "check-node", node }));
  }

  /** Takes the result of this speaker's own request to the node (NODE-1). */
  checked(node: string, isSilent: boolean, nowMs: number): DeadNodeCommand[] {
    if (!this.#isDead(node)) return this.#forget(node);
    const { name } = this.#tools;
    const known = this.#caseOf(node);
    const again = { kind: "set-timer", name: checkTimer + node, ms: checkAgainMs } as const;
    const hadAnswered = known.answers;
    known.answers = !isSilent;
    if (isSilent) {
      const { stallMs, failoverMs } = this.#times;
      if (hadAnswered) known.voteFromMs = nowMs + stallMs;
      known.voteFromMs ??= this.#tools.members().get(node)!.changedMs - failoverMs + stallMs;
      const fault = this.#networkFault();
      if (fault !== undefined) return [again, ...fault];
      // NODE-2. It is the vote that waits, so that a watcher of an earlier release needs this long too.
      const leftMs = known.voteFromMs - nowMs;
      if (leftMs > 0) return [{ ...again, ms: Math.min(leftMs, checkAgainMs) }];
      const watchers = this.#watchers(node);
      [known.votedTo] = watchers;
      return [
        again,
        ...this.#sendTo(watchers, "node-silent", node),
        ...this.#vote(node, name, nowMs),
      ];
    }
    known.votes.delete(name);
    const isNews = !hadAnswered && known.state === "open" && this.#watchers(node)[0] === name;
    if (known.isMarked) this.#cases.set(node, { votes: new Map(), answers: true, state: "open" });
    return isNews && !this.#isInMinority() ? [again, { kind: "node-alive", node }] : [again];
  }

  /** This speaker has marked the node's pods. The other watcher must not do it again, against the kubelet (NODE-4). */
  marked(node: string): DeadNodeCommand[] {
    return this.#sendTo(this.#watchers(node), "node-marked", node);
  }

  onMessage({ kind, name, about }: NodeMessage, nowMs: number): DeadNodeCommand[] {
    const members = this.#tools.members();
    const sender = members.get(name);
    if (sender === undefined || !isUsable(sender) || !members.has(about)) return [];
    if (kind === "node-silent") return this.#vote(about, name, nowMs);
    if (this.#isDead(about)) this.#closeAsMarked(about);
    return [];
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(name: string, nowMs: number): DeadNodeCommand[] | undefined {
    const prefix = [markTimer, checkTimer].find((prefix) => name.startsWith(prefix));
    if (prefix === undefined) return undefined;
    const node = name.slice(prefix.length);
    if (!this.#isDead(node)) return this.#forget(node);
    if (prefix === checkTimer) return [{ kind: "check-node", node }];
    const known = this.#caseOf(node);
    if (known.state !== "waiting") return [];
    known.state = "open";
    return this.#hasMajority(known, nowMs) ? this.#declareDead(node) : [];
  }

  /** NODE-2. If two thirds have voted, no more than a third can be silent, so there is no need to wait. */
  #vote(node: string, voter: string, nowMs: number): DeadNodeCommand[] {
    const known = this.#caseOf(node);
    known.votes.delete(voter);
    known.votes.set(voter, nowMs);
    if (known.state === "closed" || !this.#isDead(node)) return [];
    if (!this.#hasMajority(known, nowMs)) return [];
    const place = this.#watchers(node).indexOf(this.#tools.name);
    const isClear = 3 * known.votes.size >= 2 * this.#speakers();
    if (place === 0 && isClear) return this.#declareDead(node);
    if (place < 0 || known.state === "waiting") return [];
    known.state = "waiting";
    const ms = (isClear ? place : place + 1) * graceMs;
    return [{ kind: "set-timer", name: markTimer + node, ms }];
  }

  /** Drops old votes. Whether more than half of the speakers get no answer, and this one is among them. */
  #hasMajority({ votes }: NodeCase, nowMs: number): boolean {
    for (const [name, atMs] of votes) {
      if (nowMs - atMs <= voteMs) break;
      votes.delete(name);
    }
    return votes.has(this.#tools.name) && 2 * votes.size > this.#speakers();
  }

  #declareDead(node: string): DeadNodeCommand[] {
    const silentFor = [...this.#caseOf(node).votes.keys()];
    const fault = this.#networkFault();
    this.#closeAsMarked(node);
    return (
      fault ?? [
        { kind: "node-dead", node, silentFor: silentFor.sort(), speakers: this.#speakers() },
      ]
    );
  }

  /** A case that a fault of the network has closed stays so. */
  #closeAsMarked(node: string): void {
    const known = this.#caseOf(node);
    known.isMarked ||= known.state !== "closed";
    known.state = "closed";
  }

  /**
   * NODE-3. Undefined if there is no such fault. Its nodes are left to Kubernetes for good. Otherwise the last ones to
   * return would count as dead.
   */
  #networkFault(): DeadNodeCommand[] | undefined {
    const nodes = [...this.#tools.members().keys()].filter(
      (name) => this.#isDead(name) && !this.#caseOf(name).answers,
    );
    const speakers = this.#speakers();
    if (nodes.length < 2 || 3 * nodes.length <= speakers) return undefined;
    const open = nodes.map((node) => this.#caseOf(node)).filter(({ state }) => state !== "closed");
    for (const known of open) known.state = "closed";
    const isInMinority = this.#isInMinority();
    const isReporter = isInMinority || this.#watchers("")[0] === this.#tools.name;
    if (open.length === 0 || !isReporter) return [];
    return [{ kind: "network-fault", nodes: nodes.sort(), speakers, isInMinority }];
  }

  #isInMinority(): boolean {
    return 2 * [...this.#tools.members().values()].filter(isUsable).length <= this.#speakers();
  }

  #sendTo(watchers: readonly string[], kind: NodeMessage["kind"], node: string): GossipCommand[] {
    const payload = encodeDetectorMessage({ kind, name: this.#tools.name, about: node });
    return watchers.flatMap((name) => {
      const member = this.#tools.members().get(name);
      const isOther = member !== undefined && name !== this.#tools.name;
      return isOther ? this.#tools.user(socketAddressOf(member), payload) : [];
    });
  }

  #caseOf(node: string): NodeCase {
    const known = this.#cases.get(node) ?? { votes: new Map(), answers: false, state: "open" };
    this.#cases.set(node, known);
    return known;
  }

  /** All speakers that belong to the ring, dead ones too. So a small part of a divided ring has no majority. */
  #speakers(): number {
    return Math.max(this.#pods, this.#tableFacts().speakers);
  }

  #tableFacts(): TableFacts {
    const members = this.#tools.members();
    if (this.#facts?.size === members.size) return this.#facts;
    const speakers = [...members.values()].filter(({ state }) => state !== "left").length;
    this.#facts = { size: members.size, speakers, watchers: new Map() };
    return this.#facts;
  }

  #watchers(node: string): readonly string[] {
    const { watchers } = this.#tableFacts();
    if (!watchers.has(node)) watchers.set(node, this.#findWatchers(node));
    return watchers.get(node)!;
  }

  /** MetalLB speakers do not take part. */
  #findWatchers(node: string): string[] {
    const names = [...this.#tools.members().values()].flatMap((member) => {
      const isMetallbTs =
        member.name === this.#tools.name || decodeSpeakerMeta(member.meta) !== undefined;
      return isMetallbTs && isUsable(member) ? member.name : [];
    });
    return watchersOf(node, names);
  }

  #isDead(node: string): boolean {
    return node !== this.#tools.name && this.#tools.members().get(node)?.state === "dead";
  }

  #forget(node: string): DeadNodeCommand[] {
    if (!this.#cases.delete(node)) return [];
    return [markTimer, checkTimer].map((prefix) => ({ kind: "cancel-timer", name: prefix + node }));
  }
}

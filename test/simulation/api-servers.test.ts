/**
 * Random histories of API servers and of the speakers that check them, with late gossip and late watches. Each has two
 * phases of faults. `API_SERVER_SEED` replays one.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  afterRound,
  opinionOf,
  type ServerHealth,
  serverVerdictOf,
} from "../../src/announce/api-servers/index.ts";
import { electionOrder } from "../../src/announce/election/layer2-election.ts";
import type { ServerCause } from "../../src/model/features/index.ts";
import { variants } from "../support/variants.ts";
import { seededRandom } from "./seeded-random.ts";

const [service, tickMs, calmMs] = ["metallb-system/api", 100, 2000];
/** The time of the guide for faults that follow others, or come with a faulty speaker. */
const longestMs = 60_000;

interface ServerFault {
  /** The time of the guide, and a second for gossip and the write. */
  readonly withinMs: number;
  readonly fails?: (sinceMs: number, request: number) => ServerCause | false;
  /** What a handshake with SNI finds, and one without. */
  readonly byName?: ServerCause;
  readonly byAddress?: ServerCause;
}

const spells = (badMs: number, goodMs: number, cause: ServerCause): ServerFault => ({
  withinMs: 17_000,
  fails: (sinceMs) => sinceMs % (badMs + goodMs) < badMs && cause,
});
const certificate = (cause: ServerCause): ServerFault => ({
  withinMs: 8000,
  byName: cause,
  byAddress: cause,
});

const serverFaults: Readonly<Record<string, ServerFault>> = {
  "no etcd, 401": { withinMs: 6000, fails: () => "token" },
  "no etcd, no answer": { withinMs: 7000, fails: () => "silent" },
  "listens elsewhere": { withinMs: 2500, fails: () => "refused" },
  expired: certificate("expired"),
  "not yet valid": certificate("not-yet-valid"),
  "other CA": certificate("other-authority"),
  "lacks the address": { withinMs: 8000, byAddress: "lacks-address" },
  "expired without SNI": { withinMs: 8000, byAddress: "expired" },
  "4 s bad, 0.6 s good": spells(4000, 600, "etcd"),
  "5 s bad, 2 s good": spells(5000, 2000, "silent"),
  "2 s bad, 1 s good": spells(2000, 1000, "unready"),
  "every second request": { withinMs: 17_000, fails: (_, request) => request % 2 === 0 && "etcd" },
};

/** What a faulty speaker sees instead of the truth. */
const speakerFaults: Readonly<Record<string, (isOwn: boolean) => ServerCause | false>> = {
  "token refused": () => "token",
  "wrong clock": () => "not-yet-valid",
  "reaches no other server": (isOwn) => !isOwn && "unreachable",
  "hanging watch": () => false,
};

/** The node, its API server and its speaker have one name. */
class ControlNode {
  readonly name: string;
  fault: string | undefined;
  speakerFault: string | undefined;
  requests = 0;
  /** Its slow etcd. */
  slow = { fromMs: 0, toMs: 0 };
  /** Speakers hear only those with the same gossip key. */
  key = 0;
  health: ReadonlyMap<string, ServerHealth> = new Map();
  readonly certificates = new Map<string, ServerCause | undefined>();
  readonly opinions = new Map<string, string>();
  doubted = new Set<string>();
  /** The ready endpoints by its watch. */
  listed: ReadonlySet<string>;
  endMs = 0;
  handshakeMs = -Infinity;
  failedRounds = 0;
  isOwner = false;

  constructor(name: string, all: readonly string[]) {
    this.name = name;
    this.listed = new Set(all);
  }
}

class ServerHistory {
  readonly random: () => number;
  readonly nodes: readonly ControlNode[];
  readonly #order: readonly string[];
  readonly #due = new Map<number, (() => void)[]>();
  /** The ready endpoints in the API. */
  slice: ReadonlySet<string>;
  nowMs = 0;
  phaseMs = 0;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    const names = Array.from({ length: this.pick([2, 3, 3, 5]) }, (_, at) => `n${at + 1}`);
    this.nodes = names.map((name) => new ControlNode(name, names));
    this.slice = new Set(names);
    this.#order = electionOrder(names, `192.0.2.${seed % 256}`, new Map());
    for (const node of this.nodes) this.#after(this.random() * 500, () => this.#check(node));
    this.pass(calmMs, () => {});
  }

  get owners(): readonly ControlNode[] {
    return this.nodes.filter(({ isOwner }) => isOwner);
  }

  pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.random() * all.length)]!;
  }

  /** Calls `observe` after each tick, with the time since the start of this phase. */
  pass(ms: number, observe: (sinceMs: number) => void): void {
    this.phaseMs = this.nowMs;
    while (this.nowMs < this.phaseMs + ms) {
      this.nowMs += tickMs;
      for (const act of this.#due.get(this.nowMs) ?? []) act();
      this.#due.delete(this.nowMs);
      observe(this.nowMs - this.phaseMs);
    }
  }

  #after(ms: number, act: () => void): void {
    const atMs = this.nowMs + Math.max(1, Math.ceil(ms / tickMs)) * tickMs;
    this.#due.set(atMs, [...(this.#due.get(atMs) ?? []), act]);
  }

  #answer({ fault = "", slow }: ControlNode, request: number): ServerCause | undefined {
    const isSlow = this.nowMs >= slow.fromMs && this.nowMs < slow.toMs;
    const own = serverFaults[fault]?.fails?.(this.nowMs - this.phaseMs, request);
    return own || (isSlow ? "silent" : undefined);
  }

  /** A handshake comes before the request, and the token before the readiness. */
  #ask(speaker: ControlNode, server: ControlNode, isDue: boolean): ServerCause | undefined {
    const [{ speakerFault = "" }, { name, fault = "" }] = [speaker, server];
    const seen = speakerFault && speakerFaults[speakerFault]!(speaker === server);
    const answer = this.#answer(server, server.requests++);
    if (answer === "refused") return answer;
    if (seen && seen !== "token") return seen;
    if (!isDue && !speaker.doubted.has(name)) return seen || answer;
    const { byName, byAddress } = { ...serverFaults[fault] };
    speaker.certificates.set(name, byAddress);
    return byName ?? (seen || answer);
  }

  #check(node: ControlNode): void {
    const isDue = this.nowMs - node.handshakeMs >= 5000;
    if (isDue) node.handshakeMs = this.nowMs;
    const results = new Map(this.nodes.map((to) => [to.name, this.#ask(node, to, isDue)]));
    const waits = results.values().some((cause) => cause === "silent" || cause === "unreachable");
    const end = (): void => {
      const { endMs: fromMs, listed } = node;
      node.health = afterRound(node.health, { results, fromMs, toMs: this.nowMs, listed });
      node.doubted = new Set(results.keys().filter((name) => results.get(name)));
      node.failedRounds = node.doubted.size < results.size ? 0 : node.failedRounds + 1;
      node.endMs = this.nowMs;
      this.#gossip(node);
      if (node.failedRounds === 0 && this.#ringOf(node)[0] === node) this.#write(node);
      this.#after(this.pick([500, 500, 500, 600]), () => this.#check(node));
    };
    if (waits) this.#after(1000, end);
    else end();
  }

  #ringOf({ key }: ControlNode): readonly ControlNode[] {
    return this.nodes.filter((node) => node.key === key);
  }

  #gossip(from: ControlNode): void {
    const { name, health, listed, certificates } = from;
    const text = opinionOf({
      servers: [...health].map(([address, { cause }]) => ({
        address,
        cause,
        isOwn: address === name,
      })),
      isBlind: from.failedRounds >= 10,
      services: [{ key: service, listed, certificates }],
    });
    if (text === from.opinions.get(name)) return;
    const hear = (to: ControlNode): void => {
      to.opinions.set(name, text);
      this.elect(to);
    };
    hear(from);
    for (const to of this.nodes) if (to !== from) this.#after(this.random() * 400, () => hear(to));
  }

  #verdict(node: ControlNode) {
    return serverVerdictOf(
      service,
      this.#ringOf(node).map(({ name }) => node.opinions.get(name) ?? ""),
    );
  }

  /** Nodes with a ready server come first (CP-4). */
  elect(node: ControlNode): void {
    const verdict = this.#verdict(node);
    const ring = this.#order.filter((name) => this.#ringOf(node).some((one) => one.name === name));
    node.isOwner = (ring.find((name) => !verdict?.inElection(name)) ?? ring[0]) === node.name;
  }

  #write(writer: ControlNode): void {
    const { inSlice } = this.#verdict(writer)!;
    const slice = new Set(this.#order.filter((name) => !inSlice(name)));
    if (slice.symmetricDifference(this.slice).size === 0) return;
    this.slice = slice;
    for (const node of this.nodes) {
      if (node.speakerFault !== "hanging watch")
        this.#after(this.random() * 400, () => (node.listed = slice));
    }
  }
}

/** Some servers get a fault, the owner's first, and at least one gets none. Returns the time in which clients must be served. */
function breakServers(history: ServerHistory): number {
  const { nodes, random } = history;
  const spared = history.pick(nodes.filter((node) => node !== history.owners[0]));
  for (const node of nodes) {
    const isHit = node !== spared && (node.isOwner || random() < 0.3);
    node.fault = isHit ? history.pick(Object.keys(serverFaults)) : undefined;
  }
  return Math.max(...nodes.map(({ fault }) => serverFaults[fault ?? ""]?.withinMs ?? 0));
}

/** Of two speakers one may get all the good answers, which nobody can notice unless the other is heard and can see. */
function avoidLockstep({ nodes }: ServerHistory): void {
  for (const node of nodes)
    if (node.fault === "every second request") node.fault = "2 s bad, 1 s good";
}

/** From `withinMs` on one node of each ring answers, and kube-proxy leads its clients only to good servers. */
function assertServed(history: ServerHistory, withinMs: number): void {
  const { nodes } = history;
  const rings = new Set(nodes.map(({ key }) => key)).size;
  history.pass(withinMs + 20_000, (sinceMs) => {
    if (sinceMs < withinMs) return;
    const { owners, slice } = history;
    const reached = owners.flatMap((owner) =>
      slice.has(owner.name) ? owner : nodes.filter(({ name }) => slice.has(name)),
    );
    if (owners.length === rings && reached.length > 0 && reached.every(({ fault }) => !fault))
      return;
    const states = nodes.map(({ name, fault, speakerFault, key, isOwner, health }) => {
      const causes = [...health.values()].map(({ cause }) => cause ?? "-").join();
      return JSON.stringify({ name, fault, speakerFault, key, isOwner, causes });
    });
    assert.fail(`after ${sinceMs} ms the slice has ${[...slice].join()}:\n${states.join("\n")}`);
  });
}

function assertNothingMoves(history: ServerHistory, ms: number): void {
  const state = () =>
    `${history.owners.map(({ name }) => name).join()} ${[...history.slice].join()}`;
  const before = state();
  history.pass(ms, (sinceMs) => assert.equal(state(), before, `after ${sinceMs} ms`));
}

function setKeys(history: ServerHistory, keyOf: () => number): void {
  for (const node of history.nodes) node.key = keyOf();
  for (const node of history.nodes) history.elect(node);
}

const stories: Readonly<Record<string, (history: ServerHistory) => void>> = {
  "clients reach a good server in time by one node, also after further faults"(history) {
    assertServed(history, breakServers(history));
    breakServers(history);
    assertServed(history, longestMs);
  },
  "so they do if one speaker sees something else"(history) {
    const faulty = history.pick(history.nodes);
    faulty.speakerFault = history.pick(Object.keys(speakerFaults));
    assertServed(history, 20_000);
    // Of two speakers none can outvote the other, and a server that only it can check stays in doubt.
    if (history.nodes.length === 2 && faulty.speakerFault === "reaches no other server") return;
    breakServers(history);
    if (history.nodes.length === 2) avoidLockstep(history);
    assertServed(history, longestMs);
  },
  "while gossip keys differ each ring has a good owner, and afterwards one is left"(history) {
    const withinMs = breakServers(history);
    avoidLockstep(history);
    setKeys(history, () => history.pick([0, 1]));
    assertServed(history, withinMs + 15_000);
    setKeys(history, () => 1);
    assertServed(history, 1000);
  },
  "a slow etcd moves nothing, however often it hits the servers at slightly different times"(
    history,
  ) {
    for (let spell = 0; spell < 3; spell++) {
      const lengthMs = history.pick([4000, 8000, 20_000]);
      const skewed = (ms: number): number => history.nowMs + ms + history.random() * 2500;
      for (const node of history.nodes) node.slow = { fromMs: skewed(0), toMs: skewed(lengthMs) };
      assertNothingMoves(history, lengthMs + history.pick([3000, 10_000, 35_000]));
    }
  },
  "nothing moves when all servers are bad, or no certificate has the address"(history) {
    const fault = history.pick([
      "no etcd, 401",
      "no etcd, no answer",
      "listens elsewhere",
      "expired",
      "lacks the address",
      "5 s bad, 2 s good",
    ]);
    for (const node of history.nodes) node.fault = fault;
    assertNothingMoves(history, 40_000);
  },
};

describe("the address of the API servers in random histories", () => {
  const replayed = process.env["API_SERVER_SEED"];
  const count = variants({ few: 8, all: 300 });
  const seeds = replayed ? [Number(replayed)] : Array.from({ length: count }, (_, at) => at + 1);

  for (const [title, story] of Object.entries(stories)) {
    it(`CP-2, CP-5: ${title}`, () => {
      for (const seed of seeds)
        assert.doesNotThrow(() => story(new ServerHistory(seed)), `API_SERVER_SEED=${seed}`);
    });
  }
});

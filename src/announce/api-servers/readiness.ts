/** Whether each API server counts as ready for one speaker, by its rounds of checks (CP-2). Reads no clock. */
import { defaultHolds } from "../../base/index.ts";
import { type ServerCause, serverCauses } from "../../model/features/index.ts";

/** What a round found, by address. Undefined: the server passed. */
export type RoundResults = ReadonlyMap<string, ServerCause | undefined>;

export interface ServerHealth {
  /** Why it is left out. Undefined: it is ready. */
  readonly cause: ServerCause | undefined;
  /** How it failed the last round. */
  readonly last?: ServerCause | undefined;
  /** The failed rounds of the last minute. */
  readonly failures: readonly { readonly fromMs: number; readonly toMs: number }[];
  /** The end of the last round that it passed, and of the last that it failed. Both begin with its first round. */
  readonly passedMs: number;
  readonly failedMs: number;
  /** For how long it has failed since it was left out. */
  readonly badMs: number;
  readonly returnedMs: number;
  /** It was left out soon after a return. */
  readonly hasRelapsed: boolean;
}

export interface CheckRound {
  readonly results: RoundResults;
  /** The end of the round before, and of this one. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The addresses that are ready endpoints. A speaker that starts goes on from there. */
  readonly listed: ReadonlySet<string>;
  readonly returnMs?: number;
}

/**
 * A server is clearly worse than another if it failed for `badMs` of the last `withinMs`, and the other for at most
 * `otherBadMs` of the last `otherWithinMs`. A slow etcd hits all servers, so it takes longer while the other has failed too.
 */
const comparisons = [
  { badMs: 4000, withinMs: 4000, otherBadMs: 0, otherWithinMs: 30_000 },
  { badMs: 6000, withinMs: 15_000, otherBadMs: 0, otherWithinMs: 30_000 },
  { badMs: 10_000, withinMs: 10_000, otherBadMs: 0, otherWithinMs: 10_000 },
  { badMs: 24_000, withinMs: 60_000, otherBadMs: 6000, otherWithinMs: 60_000 },
] as const;
const historyMs = 60_000;
/** A longer round means that this speaker stood still, which says nothing about a server. */
const longestRoundMs = 2000;
const relapseWithinMs = 600_000;
const [shortestRelapseMs, longestRelapseMs] = [30_000, 300_000];
/** A server that has failed for this long without a break is not called unsteady. */
const steadyFailureMs = 10_000;

export function afterRound(
  before: ReadonlyMap<string, ServerHealth>,
  round: CheckRound,
): ReadonlyMap<string, ServerHealth> {
  const { results, toMs } = round;
  // Kubernetes drops a failed server from its list for a while, and its past is to count when it is back.
  const remembered = before
    .keys()
    .filter((address) => toMs - before.get(address)!.passedMs < relapseWithinMs);
  const all = new Map(
    [...new Set([...results.keys(), ...remembered])].map((address) => {
      const known = before.get(address) ?? firstHealth(address, round);
      const result = results.has(address) ? results.get(address) : "unlisted";
      return [address, recorded(known, result, round)];
    }),
  );
  const others = [...all.values()];
  const after = new Map(
    all.entries().map(([address, health]) => {
      const hasFailedTwice = before.get(address)?.last !== undefined;
      const isOut = health.cause !== undefined;
      if (isOut) return [address, mayReturn(health, round) ? returned(health, toMs) : health];
      return [address, mustLeave(health, hasFailedTwice, others, toMs) ? left(health) : health];
    }),
  );
  if (after.values().some(({ cause }) => cause === undefined)) return after;
  for (const [address, health] of after)
    if (health.last === undefined) after.set(address, returned(health, toMs));
  return after;
}

function firstHealth(address: string, { listed, toMs }: CheckRound): ServerHealth {
  const cause = listed.has(address) ? undefined : "recovering";
  const times = { passedMs: toMs, failedMs: toMs, badMs: 0, returnedMs: -Infinity };
  return { cause, failures: [], ...times, hasRelapsed: false };
}

function recorded(
  health: ServerHealth,
  last: ServerCause | undefined,
  round: CheckRound,
): ServerHealth {
  const { toMs } = round;
  const fromMs = Math.max(round.fromMs, toMs - longestRoundMs);
  const failures = health.failures.filter((failure) => toMs - failure.toMs < historyMs);
  const cause = health.cause && causeWhileOut(health, last, toMs);
  if (last === undefined) return { ...health, cause, last, failures, passedMs: toMs };
  failures.push({ fromMs, toMs });
  return { ...health, cause, last, failures, failedMs: toMs, badMs: health.badMs + toMs - fromMs };
}

/** Each change of the cause is gossiped and written, so it does not follow each round of a server that flaps. */
function causeWhileOut(
  health: ServerHealth,
  result: ServerCause | undefined,
  nowMs: number,
): ServerCause {
  const { cause, last, passedMs, failures } = health;
  if (result === undefined) return cause === "unsteady" ? cause : "recovering";
  if (cause === "recovering") return failures.length === 0 ? result : "unsteady";
  if (cause === "unsteady" && nowMs - passedMs < steadyFailureMs) return cause;
  // The API server checks etcd once a second, and answers the requests in between at once with the last result.
  if (cause === "etcd" && result === "silent") return cause;
  return result === last ? result : cause!;
}

/** While no server is better nothing changes: etcd elects a leader, or this node is cut off. */
function mustLeave(
  health: ServerHealth,
  hasFailedTwice: boolean,
  all: readonly ServerHealth[],
  nowMs: number,
): boolean {
  if (health.last === undefined) return false;
  const passing = all.filter(({ last }) => last === undefined);
  if (hasFailedTwice && serverCauses[health.last].isCertain) {
    // If the token is at fault, a server that refuses it is still better than a dead one.
    return passing.length > 0 || all.some(({ cause, last }) => !cause && last === "token");
  }
  const sinceReturnMs = nowMs - health.returnedMs;
  return comparisons.some(
    ({ badMs, withinMs, otherBadMs, otherWithinMs }) =>
      // Less one, as the sum of the rounds has rounding errors.
      failedWithin(health, Math.min(withinMs, sinceReturnMs), nowMs) > badMs - 1 &&
      passing.some((other) => failedWithin(other, otherWithinMs, nowMs) <= otherBadMs),
  );
}

function failedWithin({ failures }: ServerHealth, withinMs: number, nowMs: number): number {
  return failures.reduce(
    (sum, { fromMs, toMs }) => sum + Math.max(0, toMs - Math.max(fromMs, nowMs - withinMs)),
    0,
  );
}

function left(health: ServerHealth): ServerHealth {
  const { last, passedMs, failedMs, returnedMs } = health;
  const isSteady = serverCauses[last!].isCertain || failedMs - passedMs > comparisons[0].badMs - 1;
  return {
    ...health,
    cause: isSteady ? last : "unsteady",
    badMs: failedWithin(health, historyMs, failedMs),
    hasRelapsed: failedMs - returnedMs < relapseWithinMs,
  };
}

/** After a relapse the good spell must outlast the bad ones, which it never does if the server is mostly unready. */
function mayReturn(
  { last, failedMs, badMs, hasRelapsed }: ServerHealth,
  { toMs, returnMs = defaultHolds.apiServerReturnMs }: CheckRound,
): boolean {
  const relapseMs = Math.min(Math.max(badMs, shortestRelapseMs), longestRelapseMs);
  return last === undefined && toMs - failedMs >= (hasRelapsed ? relapseMs : returnMs);
}

/** A server that has never failed has only begun, and its first failure is no relapse. */
function returned(health: ServerHealth, nowMs: number): ServerHealth {
  return { ...health, cause: undefined, ...(health.badMs > 0 && { returnedMs: nowMs }) };
}

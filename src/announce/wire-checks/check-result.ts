/** Determines from the answers to one request which machines answer for an address. */
import type { MacAddress } from "../../protocols/ip/index.ts";

/**
 * `yes`: only the owner answers; `nobody`: no machine answers; `wrong`: other machines answer, and the owner does not;
 * `two`: the owner and others answer; `unknown`: the answers do not tell, for the reason in `why`.
 */
export type Seen = "yes" | "nobody" | "wrong" | "two" | "unknown";

/**
 * `alone`: there is no other speaker that could ask; `apart`: the asker has no network in common with the owner;
 * `silent`: it had one, but the owner's own address is not answered any more either; `stranger`: a machine answers
 * where the owner's own address is not answered; `elsewhere`: the owner answers, but not in the subnet of the address;
 * `unsent`: the asker could not send its request.
 */
export type WhyUnknown = "alone" | "apart" | "silent" | "stranger" | "elsewhere" | "unsent";

export interface AddressAnswer {
  readonly mac: MacAddress;
  /** The asker's interface. */
  readonly on: string;
}

export interface CheckResult {
  readonly seen: Seen;
  /** Answers of the owner; with `stranger` all answers. */
  readonly answers: readonly AddressAnswer[];
  /** Answers of other machines. Empty with `two` and `wrong` if their MAC addresses change each time. */
  readonly otherAnswers: readonly AddressAnswer[];
  /** `outside` goes with `nobody`: the owner has no address in the subnet, and no machine answers there. */
  readonly why?: WhyUnknown | "outside";
  /** The subnet of the address, if a node is in it and the result depends on that. */
  readonly subnet?: string;
}

export interface Evidence {
  readonly answers: readonly AddressAnswer[];
  /** Nodes that should answer, without the asker. Only Services of v0.9.5 that share an address have several (L2-49). */
  readonly owners: readonly string[];
  /** MAC addresses that answer for the node's own address on the interface; none: the node is not in that network. */
  readonly macsOf: (node: string, on: string) => ReadonlySet<MacAddress>;
  /** The same. If the node does not answer this time, the MAC addresses from its last answers. */
  readonly knownMacsOf: (node: string, on: string) => ReadonlySet<MacAddress>;
  /** Whether the node's speaker names the MAC address in the gossip. */
  readonly isGossipedBy: (node: string, mac: MacAddress) => boolean;
  /** Whether the node's speaker names all of its MAC addresses in the gossip, and this one is not among them. */
  readonly isExcludedBy: (node: string, mac: MacAddress) => boolean;
  /** Whether the node has ever answered for its own address on the interface. */
  readonly wasSeenOn: (node: string, on: string) => boolean;
  /** The asker's interfaces on which the address should be answered, by the names in the advertisements. */
  readonly where: readonly string[];
  /** The asker's interfaces by which a request did not leave. */
  readonly unsent?: readonly string[];
  /** Absent if no node has an interface in the subnet of the address. Then a router brings its packets, to any network. */
  readonly home?: HomeNetwork | undefined;
}

/** The network in which clients ask for the address. */
export interface HomeNetwork {
  readonly subnet: string;
  /** The asker's interfaces in it. */
  readonly on: readonly string[];
  /** The asker's link to it is up, and all owners are known to have no address in it. */
  readonly isOwnerOutside: boolean;
}

/**
 * Whether one of the owners sent the answer, in a network in which it answers for its own address. With strictARP a
 * node answers for its own address on one interface, and for announced ones on all (L2-100, L2-191). Only its speaker
 * knows the MAC addresses of the other interfaces. The speaker's list also excludes a machine that answers for the node
 * and its addresses alike (proxy ARP).
 */
function isRight(
  { mac, on }: AddressAnswer,
  { owners, knownMacsOf, isGossipedBy, isExcludedBy }: Evidence,
): boolean {
  return owners.some((owner) => {
    if (isExcludedBy(owner, mac)) return false;
    const macs = knownMacsOf(owner, on);
    return macs.has(mac) || (macs.size > 0 && isGossipedBy(owner, mac));
  });
}

/** Answers of other machines, on interfaces where the MAC addresses of an owner are known. */
function answersOfOthers(evidence: Evidence): AddressAnswer[] {
  const { answers, owners, knownMacsOf } = evidence;
  return answers.filter((answer) => {
    const isKnowable =
      owners.length === 0 || owners.some((owner) => knownMacsOf(owner, answer.on).size > 0);
    return isKnowable && !isRight(answer, evidence);
  });
}

export function isAnsweredByOwner(evidence: Evidence): boolean {
  return evidence.answers.some((answer) => isRight(answer, evidence));
}

/** Silence counts only where the request was sent. An answer counts in any case. */
export function judge(evidence: Evidence): CheckResult {
  const result = judgeAtHome(evidence);
  const { unsent = [], where, home, owners, wasSeenOn } = evidence;
  const isSilence = result.seen === "nobody" || silentWhys.has(result.why);
  if (!isSilence || unsent.length === 0) return result;
  const known = where.filter((on) => owners.some((owner) => wasSeenOn(owner, on)));
  const needed = [home?.on ?? [], known, where].find((names) => names.length > 0) ?? [];
  if (needed.length === 0 || needed.some((on) => !unsent.includes(on))) return result;
  return { seen: "unknown", why: "unsent", answers: [], otherAnswers: [] };
}

const silentWhys: ReadonlySet<CheckResult["why"]> = new Set(["apart", "silent", "elsewhere"]);

/** An owner answers in all its networks, and only an answer in the subnet of the address shows that clients get one. */
function judgeAtHome(evidence: Evidence): CheckResult {
  const result = judgeAnywhere(evidence);
  const { answers, owners, home, isExcludedBy, wasSeenOn } = evidence;
  if (home === undefined || owners.length === 0 || isFailure(result)) return result;
  const atHome = answers.filter(({ on }) => home.on.includes(on));
  const { subnet } = home;
  if (atHome.some(({ mac }) => owners.some((owner) => !isExcludedBy(owner, mac))))
    return { ...result, subnet };
  // A node needs no address in a subnet to be on its link.
  const isOnLink = home.on.some((on) => owners.some((owner) => wasSeenOn(owner, on)));
  if (home.isOwnerOutside && atHome.length === 0 && !isOnLink)
    return { seen: "nobody", why: "outside", subnet, answers: [], otherAnswers: [] };
  return result.seen === "yes" ? { ...result, seen: "unknown", why: "elsewhere", subnet } : result;
}

function judgeAnywhere(evidence: Evidence): CheckResult {
  const { answers, owners, macsOf, isGossipedBy, wasSeenOn, where } = evidence;
  const otherAnswers = answersOfOthers(evidence);
  if (owners.length === 0) return { seen: "unknown", why: "alone", answers: [], otherAnswers };
  const right = answers.filter((answer) => isRight(answer, evidence));
  if (right.length > 0) {
    return { seen: otherAnswers.length > 0 ? "two" : "yes", answers: right, otherAnswers };
  }
  if (otherAnswers.length > 0) return { seen: "wrong", answers: [], otherAnswers };
  // Silence is a result only on an interface where the owner's own address is answered at the same time.
  const isShared = where.some((on) => owners.some((owner) => macsOf(owner, on).size > 0));
  if (isShared) return { seen: "nobody", answers: [], otherAnswers };
  const former = where.filter((on) => owners.some((owner) => wasSeenOn(owner, on)));
  // This is not reported as a problem, as the asker itself may be cut off.
  if (former.length > 0 && !answers.some(({ on }) => former.includes(on))) {
    return { seen: "unknown", why: "silent", answers: [], otherAnswers };
  }
  // If the owner's own address is answered on no interface, the MAC addresses in the gossip decide.
  const gossiped = answers.filter(({ mac }) => owners.some((owner) => isGossipedBy(owner, mac)));
  if (gossiped.length > 0) return { seen: "yes", answers: gossiped, otherAnswers };
  return { seen: "unknown", why: answers.length > 0 ? "stranger" : "apart", answers, otherAnswers };
}

/** Whether an operator has to act. */
export function isFailure({ seen }: Pick<CheckResult, "seen">): boolean {
  return seen === "nobody" || seen === "wrong" || seen === "two";
}

/** Whether another machine answers. */
export function isAnsweredByOthers(result: CheckResult | undefined): boolean {
  return result?.seen === "wrong" || result?.seen === "two";
}

/** Whether two results are equal, in any order of the answers. */
export function isSameResult(a: CheckResult | undefined, b: CheckResult): boolean {
  const list = (answers: readonly AddressAnswer[]): string[] =>
    answers.map(({ mac, on }) => `${mac} ${on}`).sort();
  const text = ({ seen, why, subnet, answers, otherAnswers }: CheckResult): string =>
    JSON.stringify([seen, why, subnet, list(answers), list(otherAnswers)]);
  return a !== undefined && text(a) === text(b);
}

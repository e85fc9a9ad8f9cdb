/** What each control plane pod tells the others, and which of them is the better owner (CP-11). */
import { compareText } from "../../base/index.ts";
import { type MacAddress, parseAddress, parseMac } from "../../protocols/ip/index.ts";

/** From the worst to the best. `cut-off`: clients cannot reach the node. `down`: no API server listens, or it shuts down. */
const states = ["cut-off", "down", "unready", "ready"] as const;
export type PodState = (typeof states)[number];

/**
 * Faults of a node whose API server may be ready. They are no states, because all nodes may have one by a single mistake, and
 * the address must still follow the API servers then. One of 1 or more costs the owner the address.
 */
const faultWeights = {
  /** Its API server was not ready a moment ago. */
  unsteady: 0.25,
  /** `/readyz` refuses the pod. */
  blind: 0.5,
  /** The certificate lacks the address, which is usual where clients use a name. */
  unnamed: 1,
  /** Most members have their certificates from another CA. */
  issuer: 2,
  port: 4,
  /** Connections to the address failed while the node was the owner. That may be over. */
  doubted: 8,
  /** The API server listens only on other addresses. */
  address: 16,
  /** The certificate has expired, or is not valid yet. */
  expired: 32,
  /** Another program has put the address on the node. */
  foreign: 64,
} as const;
export type PodFault = keyof typeof faultWeights;

export interface PodReport {
  readonly state: PodState;
  /** Undefined unless the node has the address. It is 0 while the node may be cut off, and then above all earlier terms. */
  readonly term: number | undefined;
  /** Undefined for the pod of an earlier release, which sends none of the following either. */
  readonly faults?: readonly PodFault[] | undefined;
  /** The first one is that of the interface by which clients arrive. */
  readonly macs: readonly MacAddress[];
  /** The node's own: first that of the ring. */
  readonly addresses: readonly string[];
  /** A digest of its current key. */
  readonly key?: string | undefined;
  /** A digest of the CA of its API server's certificate. */
  readonly issuer?: string | undefined;
  /** The owner whose address this node cannot connect to. */
  readonly misses?: string | undefined;
  /** The member that is to take the address from this owner. */
  readonly offer?: string | undefined;
  /** The former term whose open connections this node serves. */
  readonly keeps?: number | undefined;
  /** The member to which this node passes on the segments of connections that it does not know. */
  readonly passesTo?: string | undefined;
}

export type PodMember = PodReport & { readonly name: string };

export const reportField = "cp";

export const rankOf = ({ state }: PodReport): number => states.indexOf(state);

export const hasFault = ({ faults }: PodReport, fault: PodFault): boolean =>
  faults?.includes(fault) === true;

const weightOf = ({ faults = [] }: PodReport): number =>
  faults.reduce((sum, fault) => sum + faultWeights[fault], 0);

/** Of the faults that move the address. Above 1 some clients certainly fail. */
export const harmOf = (report: PodReport): number => Math.floor(weightOf(report));

export const canServe = (report: PodReport): boolean =>
  report.state === "ready" && harmOf(report) <= faultWeights.unnamed;

/** No client that verifies certificates would get an answer. */
export const servesNobody = (report: PodReport): boolean => harmOf(report) >= faultWeights.address;

/** Of two owners the first stays. All releases must agree on this order. */
export const ownersFirst = (a: PodMember, b: PodMember): number =>
  rankOf(b) - rankOf(a) || (b.term ?? -1) - (a.term ?? -1) || compareText(a.name, b.name);

/** The members that could take the address, the best first. Earlier releases know no faults, so beside them these are not weighed. */
export function successorsAmong(members: readonly PodMember[]): PodMember[] {
  const families = ({ addresses }: PodReport): number =>
    new Set(addresses.map((text) => text.includes(":"))).size;
  // A node without an address of one family may not serve that family. That comes between the faults that move the address and the others.
  const weighed = (member: PodReport): number =>
    weightOf(member) + 3 * harmOf(member) - families(member);
  const weigh = members.every(({ faults }) => faults) ? weighed : (): number => 0;
  return members
    .filter((member) => member.term === undefined && !hasFault(member, "foreign"))
    .sort((a, b) => rankOf(b) - rankOf(a) || weigh(a) - weigh(b) || compareText(a.name, b.name));
}

/** Gossip has 512 bytes for all metadata, and leaves out a field that does not fit. */
const maxReportLength = 480;

/** Earlier releases read the first two items. The last MAC addresses are left out where they do not fit. */
export function formatReport(report: PodReport): string {
  const { state, term, ...more } = report;
  const items = Object.entries(more).flatMap(([name, value]) =>
    name === "name" || value === undefined
      ? []
      : `${name}=${encodeURIComponent([value].flat().join("+")).replaceAll("%2B", "+").replaceAll("%3A", ":")}`,
  );
  const text = [state, term ?? "", ...items.sort()].join();
  const fits = text.length <= maxReportLength || more.macs.length <= 1;
  return fits ? text : formatReport({ ...report, macs: more.macs.slice(0, -1) });
}

/** It takes any text, and ignores the items of later releases. */
export function parseReport(text: string): PodReport {
  const [named, term, ...rest] = text.split(",");
  const items = new URLSearchParams(rest.join("&").replaceAll("+", "%2B"));
  const textOf = (name: string): string | undefined => items.get(name) ?? undefined;
  const listOf = (name: string): string[] | undefined => textOf(name)?.split("+");
  return {
    state: states.find((known) => known === named) ?? "cut-off",
    term: termOf(term),
    faults: listOf("faults")?.filter((fault) => Object.hasOwn(faultWeights, fault)) as PodFault[],
    macs: (listOf("macs") ?? []).filter((mac) => parseMac(mac)),
    addresses: (listOf("addresses") ?? []).filter((address) => parseAddress(address)),
    key: textOf("key"),
    issuer: textOf("issuer"),
    misses: textOf("misses"),
    offer: textOf("offer"),
    keeps: termOf(textOf("keeps")),
    passesTo: textOf("passesTo"),
  };
}

function termOf(text = ""): number | undefined {
  return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}

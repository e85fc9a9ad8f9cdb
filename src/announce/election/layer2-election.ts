/** The order of an election: every speaker sorts the same candidates, and announces if its own node is first. */
import { hash } from "node:crypto";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";

/** The preference of each node by name. A node without an entry has 0 (L2-44). */
export type Scores = ReadonlyMap<string, number>;

const noScores: Scores = new Map();

/** v0.9.5 uses the name of the Service, so two Services with one address can have two owners (L2-40, L2-49). */
export function legacyElectionKey(serviceKey: string): string {
  return serviceKey;
}

/**
 * With custom resources the first ingress address is the key, so Services that share it have one owner (L2-41, L2-42).
 */
export function electionKey(firstIngressIp: IpAddress): string {
  return formatAddress(firstIngressIp);
}

/**
 * The candidates in the order in which they take over: by descending score, then by ascending digest. Empty if there is
 * no candidate (L2-32).
 */
export function electionOrder(
  candidates: Iterable<string>,
  key: string,
  scores: Scores = noScores,
): string[] {
  return [...new Set(candidates)]
    .map((node) => ({ node, score: scores.get(node) ?? 0, digest: electionDigest(node, key) }))
    .sort(compare)
    .map(({ node }) => node);
}

/** The first `count` nodes of `electionOrder`, without sorting the others. */
export function leadingNodes(
  candidates: Iterable<string>,
  key: string,
  scores: Scores,
  count: number,
): string[] {
  const front: ScoredNode[] = [];
  for (const node of candidates) {
    const place = { node, score: scores.get(node) ?? 0, digest: electionDigest(node, key) };
    let at = front.length;
    while (at > 0 && compare(place, front[at - 1] as ScoredNode) < 0) at--;
    if (at === count) continue;
    front.splice(at, 0, place);
    if (front.length > count) front.pop();
  }
  return front.map(({ node }) => node);
}

interface ScoredNode {
  readonly node: string;
  readonly score: number;
  readonly digest: string;
}

function compare(a: ScoredNode, b: ScoredNode): number {
  return b.score - a.score || (a.digest < b.digest ? -1 : 1);
}

/**
 * SHA-256 over the UTF-8 bytes of `node#key`, without salt (L2-40, L2-41, L2-43). The hexadecimal text has the same
 * order as the bytes, and is much faster to get than a Buffer.
 */
export function electionDigest(node: string, key: string): string {
  return hash("sha256", `${node}#${key}`, "hex");
}

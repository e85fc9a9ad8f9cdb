/** Follows the open connections of an evacuation by the speakers' endpoint `/draining` (EVAC-7, EVAC-8). */
import { setTimeout as sleep } from "node:timers/promises";
import { shortened } from "../../model/kube/index.ts";
import type { EvacuatedAddress } from "../../inspect/plan/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { familyOfText } from "../../protocols/ip/index.ts";
import type { DrainingResponse } from "../../model/speaker-api/index.ts";
import { askForResponses, type ClusterAccess } from "../cluster/ask-speakers.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

/** By node: its response, or why there is none. */
export type DrainingResponses = ReadonlyMap<string, DrainingResponse | string>;
export type OpenAddresses = NonNullable<DrainingResponse["open"]>;

/** Each request starts a program in a pod. The other speakers get the same news from the API server meanwhile. */
const maxNodes = 16;
const pauseMs = 1000;

export function successorsOf(addresses: readonly EvacuatedAddress[]): string[] {
  return [...new Set(addresses.flatMap(({ to }) => to))].slice(0, maxNodes);
}

export async function readDraining(
  nodes: readonly string[],
  cluster: ClusterAccess,
): Promise<DrainingResponses> {
  if (nodes.length === 0) return new Map();
  try {
    const { responses, errors } = await askForResponses("draining", nodes, cluster);
    const responseOf = (node: string): DrainingResponse | string => {
      const response = responses.get(node);
      return response?.neighbors
        ? response
        : (errors.get(node) ?? "no metallb-ts speaker shows it");
    };
    return new Map(nodes.map((node) => [node, responseOf(node)]));
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    return new Map(nodes.map((node) => [node, error.message]));
  }
}

export interface ConnectionRisk {
  readonly address: string;
  /** Otherwise it is not known whether the connections break. */
  readonly isCertain: boolean;
  readonly reason: string;
  readonly fix?: string;
}

/** The addresses whose open connections do not go on after they have left the node. */
export function connectionRisks(
  node: string,
  addresses: readonly EvacuatedAddress[],
  responses: DrainingResponses,
): ConnectionRisk[] {
  return addresses.flatMap(({ address, to }): ConnectionRisk | [] => {
    const family = familyOfText(address);
    const asked = to.flatMap((name) =>
      responses.has(name) ? { name, response: responses.get(name)! } : [],
    );
    for (const { name, response } of asked) {
      if (typeof response === "string") {
        const reason = `the speaker on ${name} does not say whether it forwards them (${response})`;
        return { address, isCertain: false, reason };
      }
      const obstacle = response.failure
        ? { ...response.failure, isCertain: true }
        : response.obstacles?.[family];
      if (obstacle === undefined) continue;
      const { problem, fix, isCertain } = obstacle;
      return { address, isCertain, reason: `on ${name} ${problem}`, fix };
    }
    // With BGP the router of the node's own subnet picks one of its other nodes.
    const isNear = asked.some(({ response }) =>
      (response as DrainingResponse).neighbors[family].includes(node),
    );
    if (isNear || asked.length === 0) return [];
    const reason = `no node that takes over sees ${node} alive with an IPv${family} InternalIP in its own subnet`;
    return { address, isCertain: true, reason };
  });
}

/** One warning for each reason, and each fix once. */
export function risksText(risks: readonly ConnectionRisk[]): string {
  const warnings = [...Map.groupBy(risks, ({ reason }) => reason)].map(([reason, same]) => {
    const addresses = shortened([...new Set(same.map(({ address }) => address))].join(", "));
    const breaks = same[0]?.isCertain ? "break" : "may break";
    return `warning: open connections to ${addresses} ${breaks}, as ${reason}\n`;
  });
  const fixes = new Set(risks.flatMap(({ fix }) => (fix === undefined ? [] : `fix: ${fix}\n`)));
  return [...warnings, ...fixes].join("");
}

/** Waits until all these speakers forward that can. Those that cannot be asked get a second for it. */
export async function untilForwarding(
  read: () => Promise<DrainingResponses>,
  endMs: number,
): Promise<DrainingResponses> {
  for (;;) {
    const responses = await read();
    const all = [...responses.values()];
    const isPending = all.some(
      (response) => typeof response === "object" && !response.isForwarding && !response.failure,
    );
    if (isPending || all.some((response) => typeof response === "string")) await sleep(pauseMs);
    if (!isPending || monotonicMs() >= endMs) return responses;
  }
}

interface ClosingWait {
  readonly read: () => Promise<DrainingResponse | string | undefined>;
  /** The connections of these addresses may be broken, and then the node never sees their end. */
  readonly broken: ReadonlySet<string>;
  readonly onWait: (open: OpenAddresses) => void;
  readonly endMs: number;
}

/** Returns the connections that are still open at the end; undefined: the node's speaker does not count them. */
export async function untilClosed({
  read,
  broken,
  onWait,
  endMs,
}: ClosingWait): Promise<OpenAddresses | undefined> {
  let open: OpenAddresses | undefined;
  for (let round = 0; ; round++) {
    const response = await read();
    // A speaker that falls silent counts as having the connections that it had before.
    if (typeof response === "object")
      open = response.open?.filter(({ address }) => !broken.has(address));
    if (open === undefined || open.length === 0 || monotonicMs() >= endMs) return open;
    if (round === 0) onWait(open);
    await sleep(pauseMs);
  }
}

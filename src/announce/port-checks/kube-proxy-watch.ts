/**
 * Decides when a node gives its addresses up because of its kube-proxy (PORT-10). The rules of a dead kube-proxy go on
 * serving, and a move can break connections. So it takes a failed port check too, and a node that does better.
 */
import { type MacAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import type { FailedCheck } from "./port-trace.ts";
import { type ClientPath, isInPrefixes } from "./service-ports.ts";

export type KubeProxyEvent =
  | { readonly kind: "failed-check"; readonly check: FailedCheck }
  | { readonly kind: "health"; readonly isHealthy: boolean }
  /** The result of `tryOtherNodes`. */
  | { readonly kind: "tried"; readonly isServed: boolean };

export interface KubeProxyStep {
  /** Ask kube-proxy for its health after this time. */
  readonly askInMs?: number;
  /** Connect to this port by way of other nodes. */
  readonly tryOtherNodes?: FailedCheck;
  /** Present if it has changed. */
  readonly isDown?: boolean;
}

type State =
  | { readonly kind: "serving" }
  | { readonly kind: "doubted"; readonly sinceMs: number; readonly check: FailedCheck }
  | { readonly kind: "down"; readonly untilMs: number };

const askInMs = 1000;
/** A kube-proxy that is only restarting is back by then. */
const restartMs = 5000;
/** The kernel remembers an unanswered connection for this long, and leads a client with the same port to the same dead pod. */
const minDownMs = 120_000;
/** kube-proxy reports health before it has written its rules, and may crash again. */
const healthyMs = 30_000;
const maxNodesTried = 3;

export class KubeProxyWatch {
  #state: State = { kind: "serving" };

  step(event: KubeProxyEvent, nowMs: number): KubeProxyStep {
    const state = this.#state;
    if (event.kind === "health") return this.#takeHealth(event.isHealthy, nowMs);
    if (event.kind === "tried") {
      this.#state = event.isServed
        ? { kind: "down", untilMs: nowMs + minDownMs }
        : { kind: "serving" };
      return event.isServed ? { isDown: true, askInMs } : {};
    }
    if (state.kind !== "serving") return {};
    this.#state = { kind: "doubted", sinceMs: nowMs, check: event.check };
    return { askInMs: 0 };
  }

  #takeHealth(isHealthy: boolean, nowMs: number): KubeProxyStep {
    const state = this.#state;
    if (state.kind === "doubted" && !isHealthy)
      return nowMs - state.sinceMs < restartMs ? { askInMs } : { tryOtherNodes: state.check };
    if (state.kind === "down") {
      if (!isHealthy)
        this.#state = { kind: "down", untilMs: Math.max(state.untilMs, nowMs + healthyMs) };
      if (!isHealthy || nowMs < state.untilMs) return { askInMs };
    }
    this.#state = { kind: "serving" };
    return state.kind === "down" ? { isDown: false } : {};
  }
}

/**
 * The paths to a few of `nodes`, in the network from which the failed check came. The gossip does not say which MAC address
 * a node has there, so each is tried.
 */
export function pathsByNodes(
  check: FailedCheck,
  nodes: readonly string[],
  macs: ReadonlyMap<MacAddress, string>,
  interfaces: readonly NetworkInterface[],
): { readonly node: string; readonly path: ClientPath }[] {
  const checker = parseAddress(check.source);
  const [own] = interfaces.flatMap(({ index, addresses, subnets = [] }) => {
    const shared = subnets.filter((subnet) => checker && isInPrefixes([subnet], checker));
    const sources = addresses.flatMap((text) => parseAddress(text) ?? []);
    return sources.flatMap((source) =>
      isInPrefixes(shared, source) ? { interfaceIndex: index, source } : [],
    );
  });
  if (own === undefined) return [];
  // The checking node is surely in that network.
  const chosen = nodes
    .toSorted((a, b) => Number(b === check.from) - Number(a === check.from))
    .slice(0, maxNodesTried);
  return [...macs].flatMap(([ownerMac, node]) =>
    chosen.includes(node) ? { node, path: { ...own, ownerMac } } : [],
  );
}

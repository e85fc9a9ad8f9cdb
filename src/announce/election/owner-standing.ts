/** Why a node is the owner although MetalLB's order may put another one first, with the texts for conditions. */

/**
 * `kept`: it was the owner before and keeps the address. `spread`: it makes the shares of the nodes even. `stands-in`:
 * the first node cannot answer, or is not in the subnet. `outside-subnets`: no node in the subnet can answer.
 */
export type OwnerStanding = "kept" | "spread" | "stands-in" | "outside-subnets";

/** The reason of a condition, and the text that follows `node "n1" announces it`. */
export const standingWords = {
  kept: ["KeepsAddress", "and keeps it whoever comes back (metallb-ts/preempt is false)"],
  spread: ["SpreadAddress", "so that the nodes' shares of addresses are even (metallb-ts/spread)"],
  "stands-in": [
    "StandsIn",
    "as the fallback owner, because the nodes before it in the order cannot answer for it",
  ],
  "outside-subnets": [
    "OutsideSubnets",
    "though it is not in the address's subnet, because no node that is can answer (metallb-ts/subnet-aware)",
  ],
} as const satisfies Readonly<Record<OwnerStanding, readonly [string, string]>>;

/** Tests that fail with every load balancer, or that test something else. They run only on request. */
import type { Family } from "../../src/protocols/ip/index.ts";

interface KnownFailure {
  readonly test: string;
  readonly families: readonly Family[];
  readonly why: string;
}

export const knownFailures: readonly KnownFailure[] = [
  {
    test: "should handle load balancer cleanup finalizer for service",
    families: [4, 6],
    why: "the finalizer is that of cloud controllers; MetalLB sets none",
  },
  {
    test: "should be able to switch session affinity for LoadBalancer service with Local traffic policy",
    families: [4, 6],
    why: "the test waits for pods of several nodes to answer; in layer 2 mode one node does, and has one of them",
  },
  {
    test: "should work from pods",
    families: [6],
    why: "the test takes the text before the first colon for the client's address",
  },
];

export function knownFailure(test: string, family: Family): KnownFailure | undefined {
  return knownFailures.find((known) => known.test === test && known.families.includes(family));
}

/** BGP roles, which prevent route leaks (RFC 9234; BGP-82). */
import type { Role } from "./capabilities.ts";

const opposite: Readonly<Record<Role, Role>> = {
  provider: "customer",
  customer: "provider",
  peer: "peer",
  rs: "rs-client",
  "rs-client": "rs",
};

/** Explains why two roles do not match. Undefined: they match, or the peer sent no role. */
export function roleMismatch(ours: Role | undefined, theirs: Role | undefined): string | undefined {
  if (ours === undefined || theirs === undefined || theirs === opposite[ours]) return undefined;
  return `this node has the role ${ours} and needs a ${opposite[ours]} there, but the router has the role ${theirs}`;
}

/** Whether the peer may give our routes to its customers only, and the attribute OTC says so. */
export function isForCustomers(ours: Role | undefined): boolean {
  return ours === "provider" || ours === "peer" || ours === "rs";
}

/** Finds the Service that takes all connections of a pod before another one can (EGR-2). */
import {
  type IpAddress,
  isSameAddress,
  type Prefix,
  prefixesOverlap,
  prefixLast,
} from "../../protocols/ip/index.ts";
import type { EgressSource } from "../../protocols/netfilter/index.ts";

const everyPort = (["TCP", "UDP"] as const).map((protocol) => ({
  protocol,
  first: 1,
  last: 65_535,
}));

/** Whether `earlier` gives the pod another address for each connection that `later` is meant for. */
export function takesAll(earlier: EgressSource, later: EgressSource, pod: IpAddress): boolean {
  if (isSameAddress(earlier.address, later.address)) return false;
  if (!earlier.pods.some(({ ip }) => isSameAddress(ip, pod))) return false;
  const { family } = pod;
  const [first, second] = [earlier, later].map(({ limits: { ports, only, except } }) => ({
    ports: ports.length > 0 ? ports : everyPort,
    only:
      only.length > 0
        ? only.filter((prefix) => prefix.family === family)
        : [{ family, first: 0n, bits: 0 }],
    except: except.filter((prefix) => prefix.family === family),
  }));
  const isWithin = (inner: Prefix, all: readonly Prefix[]): boolean =>
    all.some((outer) => outer.first <= inner.first && prefixLast(inner) <= prefixLast(outer));
  const hasOwnWay =
    later.limits.only.length > 0 &&
    later.gateway === undefined &&
    !later.interfaces.some((name) => earlier.interfaces.includes(name));
  return (
    !hasOwnWay &&
    second!.ports.every((range) =>
      first!.ports.some(
        (wide) =>
          wide.protocol === range.protocol && wide.first <= range.first && range.last <= wide.last,
      ),
    ) &&
    second!.only.every((prefix) => isWithin(prefix, first!.only)) &&
    first!.except.every(
      (hole) =>
        isWithin(hole, second!.except) ||
        !second!.only.some((prefix) => prefixesOverlap(prefix, hole)),
    )
  );
}

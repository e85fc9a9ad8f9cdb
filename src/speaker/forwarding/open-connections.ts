/** Counts the connections of clients through this node, for `metallb evacuate` (EVAC-8). */
import type { ClusterServices } from "../../announce/announcing/index.ts";
import { type ForwardingNode, isLocalClient } from "../../announce/forwarding/index.ts";
import type { DrainingResponse, OpenAddress } from "../../model/speaker-api/index.ts";
import { readOpenConnections } from "../../platform/linux/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";

/** A node tracks a connection for a day if it does not see its end, as after a move. Most keep-alives come within this time. */
const quietMs = 30_000;

/**
 * `arrivedMs`, by address: when it last came to this node without forwarding. That ended the connections of its earlier
 * time here. Rejects with `SystemCallError`.
 */
export async function countOpenConnections(
  services: ClusterServices,
  ownNode: ForwardingNode | undefined,
  arrivedMs: ReadonlyMap<string, number>,
): Promise<Pick<DrainingResponse, "open" | "quiet">> {
  const uses = [...services.keys()].flatMap((service) =>
    (services.get(service)?.ips ?? []).map((ip) => ({ service, ip, address: formatAddress(ip) })),
  );
  const byAddress = Map.groupBy(uses, ({ address }) => address);
  const open = new Map<string, number>();
  const quiet = new Map<string, number>();
  const texts = new Map(uses.map(({ ip, address }) => [ip, address]));
  await readOpenConnections(texts.keys(), ({ source, destination, idleMs }) => {
    if (isLocalClient(ownNode, source)) return;
    const address = texts.get(destination)!;
    const hereForMs = monotonicMs() - (arrivedMs.get(address) ?? -Infinity);
    const counts = idleMs > Math.min(quietMs, hereForMs + 1000) ? quiet : open;
    counts.set(address, (counts.get(address) ?? 0) + 1);
  });
  const listOf = (counts: ReadonlyMap<string, number>): OpenAddress[] =>
    [...counts].map(([address, connections]) => ({
      address,
      services: byAddress.get(address)!.map(({ service }) => service),
      connections,
    }));
  return { open: listOf(open), quiet: listOf(quiet) };
}

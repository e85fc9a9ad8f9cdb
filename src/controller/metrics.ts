/** The usage of pools, and the address probes of the controller. Both are read at each scrape. */
import type { PoolUsage } from "../model/status/index.ts";
import { counter, gauge, type Metric, type Metrics } from "../platform/metrics/index.ts";

const perPool = (name: string, help: string) => gauge(`metallb_allocator_${name}`, help, ["pool"]);

const poolMetrics = {
  // MetalLB declares this metric and never sets it, so it has no series (6.5).
  unset: perPool("services_allocated_total", "Services that hold an address"),
  capacity: perPool("addresses_total", "Usable addresses of the pool"),
  inUse: perPool("addresses_in_use_total", "Addresses of the pool that services hold"),
};

/** The metrics of v0.16 (MET-16). */
const familyMetrics = {
  capacityV4: perPool("ipv4_addresses_total", "Usable addresses of the pool, IPv4"),
  inUseV4: perPool("ipv4_addresses_in_use_total", "Addresses of the pool in use, IPv4"),
  capacityV6: perPool("ipv6_addresses_total", "Usable addresses of the pool, IPv6"),
  inUseV6: perPool("ipv6_addresses_in_use_total", "Addresses of the pool in use, IPv6"),
};

/** MetalLB has none of these metrics. */
const assignmentMetrics = {
  withheld: gauge(
    "metallb_controller_probe_withheld_addresses",
    "Addresses of the pool that no Service gets, because other machines use them; no series: none",
    ["pool"],
  ),
  probes: counter(
    "metallb_controller_probes_total",
    "Probed addresses, by result: free, used, ours, unasked (no speaker could probe)",
    ["answer"],
  ),
  impossible: counter(
    "metallb_controller_probes_impossible_total",
    "Addresses that no speaker could probe",
  ),
};

const leaseMetrics = {
  allocating: gauge(
    "metallb_controller_allocating",
    "1 if this controller allocates; 0 if it stands by, or cannot take or renew the Lease",
  ),
};

export const controllerMetrics = { poolMetrics, familyMetrics, assignmentMetrics, leaseMetrics };

export function addLeaseMetrics(metrics: Metrics, isAllocating: () => boolean): void {
  const { allocating } = metrics.add(leaseMetrics);
  metrics.onScrape(() => allocating.set(Number(isAllocating())));
}

/** The series of a pool are removed with it (MET-11). */
export function addPoolMetrics(
  metrics: Metrics,
  readUsage: () => Iterable<PoolUsage>,
  showsFamilies: boolean,
): void {
  const { unset: _, ...gauges } = metrics.add({
    ...poolMetrics,
    ...(showsFamilies && familyMetrics),
  });
  metrics.onScrape(() => {
    const rows = [...readUsage()];
    for (const [field, metric] of Object.entries(gauges) as [keyof typeof gauges, Metric][]) {
      metric.reset();
      for (const row of rows) metric.set(row[field], { pool: row.pool });
    }
  });
}

/** Returns the function that counts a probe by its answer. */
export function addProbeMetrics(
  metrics: Metrics,
  readWithheld: () => Iterable<{ readonly pool: string }>,
): (answer: string) => void {
  const { withheld, probes, impossible } = metrics.add(assignmentMetrics);
  metrics.onScrape(() => {
    withheld.reset();
    for (const { pool } of readWithheld()) withheld.inc(1, { pool });
  });
  return (answer) => {
    probes.inc(1, { answer });
    if (answer === "unasked") impossible.inc();
  };
}

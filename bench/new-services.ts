/**
 * Row `new-services`: what new load balancers cost the API server, by how speakers watch EndpointSlices (K8S-27, K8S-33). The
 * speakers are only their watches, in this process, each with its own connection. `all-slices` never select by name.
 *
 * `--speakers N` (20), `--slices N` (3500), of which `--load-balancers N` (500). `--new N` (40) Services come `--every-ms N` (400)
 * apart, and the time counts until the speakers have made their last list. `--trials N` (2), of which the means are printed.
 *
 * One garbage collection of the server costs as much as a whole trial, and comes every minute or so. So each trial begins with one,
 * and `allocated_mb` shows how much it brings the next one forward.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type EndpointSlice, resourceOf } from "../src/model/kube/index.ts";
import { KubeApiError, KubeClient } from "../src/platform/kube/index.ts";
import { silentLogger } from "../src/platform/process/index.ts";
import { ClusterWatch } from "../src/speaker/core/cluster-watch.ts";
import { eventually } from "../test/support/eventually.ts";
import { addressIn, serviceObjects, sliceObject } from "./rigs/made-up-objects.ts";
import { numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { runTime } from "./rigs/processes.ts";
import {
  type BenchStage,
  enterPrivateNetwork,
  namespace,
  openStage,
  plainService,
  services,
} from "./rigs/stage.ts";

const ways = ["all-slices", "ours"] as const;
type Way = (typeof ways)[number];
/** A burst is over after at most 7.5 s. */
const afterMs = 8500;
const slices = resourceOf("EndpointSlice", "default");

type Counts = Record<"lists" | "watches" | "bytes", number>;

/** Counts what concerns slices. */
class CountingClient extends KubeClient {
  counts: Counts = { lists: 0, watches: 0, bytes: 0 };
  refusesNames = false;

  override async list<T>(...[ref, options]: Parameters<KubeClient["list"]>) {
    if (this.refusesNames && options?.labelSelector) throw KubeApiError.refused("list", 414, "");
    if (ref.plural === slices.plural) this.counts.lists++;
    return super.list<T>(ref, options);
  }

  override async *watch<T>(...request: Parameters<KubeClient["watch"]>) {
    const isCounted = request[0].plural === slices.plural;
    if (isCounted) this.counts.watches++;
    for await (const event of super.watch<T>(...request)) {
      if (isCounted && event.type !== "BOOKMARK") this.counts.bytes += JSON.stringify(event).length;
      yield event;
    }
  }
}

interface Plan {
  readonly stage: BenchStage;
  readonly speakers: number;
  readonly count: number;
  readonly everyMs: number;
}

interface Sums {
  cpuMs: number;
  allocated: number;
  lists: number;
  watches: number;
  otherPodBytes: number;
  /** From the creation of a Service until a speaker has its endpoints. */
  readonly waitsMs: number[];
}

export async function run(args: string[]): Promise<void> {
  const speakers = numberFlag(args, "speakers", 20);
  const [count, everyMs] = [numberFlag(args, "new", 40), numberFlag(args, "every-ms", 400)];
  const trials = numberFlag(args, "trials", 2);
  const size = [numberFlag(args, "slices", 3500), numberFlag(args, "load-balancers", 500)] as const;
  enterPrivateNetwork();
  const stage = await openStage();
  try {
    await stage.store(madeUp(...size));
    const sums = ways.map((): Sums => ({
      cpuMs: 0,
      allocated: 0,
      lists: 0,
      watches: 0,
      otherPodBytes: 0,
      waitsMs: [],
    }));
    for (let trial = 0; trial < trials; trial++) {
      // The order changes, because a server that has just started has other work.
      for (const at of trial % 2 === 0 ? [1, 0] : [0, 1])
        await measure({ stage, speakers, count, everyMs }, ways[at]!, trial, sums[at]!);
    }
    for (const [
      at,
      { cpuMs, allocated, lists, watches, otherPodBytes, waitsMs },
    ] of sums.entries()) {
      printRow({
        experiment: "new-services",
        who: ways[at]!,
        api_server_cpu_ms: Math.round(cpuMs / trials),
        of_all_slices: Math.round((100 * cpuMs) / sums[0]!.cpuMs) / 100,
        allocated_mb: Math.round(allocated / trials / 1e6),
        lists_per_speaker: lists / trials / speakers,
        watches_per_speaker: watches / trials / speakers,
        endpoints_p50_ms: percentile(waitsMs, 0.5),
        endpoints_p99_ms: percentile(waitsMs, 0.99),
        other_pod_bytes: Math.round(otherPodBytes / trials / speakers),
        n: trials,
      });
    }
  } finally {
    await stage.close();
  }
}

function* madeUp(sliceCount: number, loadBalancers: number) {
  for (let at = 0; at < sliceCount; at++) {
    const name = `shop-frontend-team-${at}`;
    const service = { name, namespace: "default", clusterIP: addressIn(96, at + 1000) };
    if (at < loadBalancers) yield* serviceObjects({ ...service, address: addressIn(128, at) });
    yield sliceObject(service, 0, [{ addresses: [addressIn(160, at)] }]);
  }
}

function sliceOf(name: string): EndpointSlice {
  return {
    metadata: { name, labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.244.0.1"] }],
  };
}

function allocatedBytes(stage: BenchStage): number {
  return Number(/^go_memstats_alloc_bytes_total (.*)/m.exec(stage.raw("/metrics"))?.[1]);
}

async function measure(plan: Plan, way: Way, trial: number, sums: Sums): Promise<void> {
  const { stage, speakers, count, everyMs } = plan;
  const counts: Counts = { lists: 0, watches: 0, bytes: 0 };
  const createdMs = new Map<string, number>();
  let synced = 0;
  const running = Array.from({ length: speakers }, () => {
    const client = new CountingClient(stage.client.connection);
    Object.assign(client, { counts, refusesNames: way === "all-slices" });
    const watch = new ClusterWatch({
      client,
      namespace,
      logger: silentLogger,
      config: { setNode() {}, nodesListed() {} },
      onEvent(event) {
        if (event.kind === "synced") synced++;
        const sinceMs = event.kind === "endpoints" ? createdMs.get(event.key) : undefined;
        if (sinceMs !== undefined) sums.waitsMs.push(performance.now() - sinceMs);
      },
    });
    watch.start();
    return { client, watch };
  });
  try {
    await eventually(() => synced === speakers, Boolean, { withinMs: 120_000 });
    const allocated = allocatedBytes(stage);
    stage.raw("/debug/pprof/heap?gc=1");
    await pause(2000);
    const before = { ...counts, ...runTime(stage.apiServerPid()) };
    for (let at = 0; at < count; at++) {
      const name = `${way}-${trial}-${at}`;
      createdMs.set(`default/${name}`, performance.now());
      await stage.client.create(services, plainService(name));
      await stage.client.create(slices, sliceOf(name));
      await pause(everyMs);
    }
    await pause(afterMs);
    sums.cpuMs += runTime(stage.apiServerPid()).ranMs - before.ranMs;
    sums.allocated += allocatedBytes(stage) - allocated;
    sums.lists += counts.lists - before.lists;
    sums.watches += counts.watches - before.watches;
    counts.bytes = 0;
    await stage.client.create(slices, sliceOf(`other-${way}-${trial}`));
    await pause(1000);
    sums.otherPodBytes += counts.bytes;
  } finally {
    for (const { client, watch } of running) {
      watch.stop();
      await client.close();
    }
  }
}

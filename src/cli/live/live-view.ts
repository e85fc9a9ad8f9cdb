/** Follows a cluster by watches, and hands each new overview to `metallb top` or `metallb ui` (VIEW-1). */
import { setInterval as every } from "node:timers/promises";
import { skippedChecks } from "../../inspect/doctor/index.ts";
import {
  hasProblem,
  LiveCluster,
  type ViewNotice,
  type Overview,
} from "../../inspect/overview/index.ts";
import { historyName } from "../../model/history/index.ts";
import {
  type Failure,
  type KubeEvent,
  type KubeObject,
  resourceOf,
} from "../../model/kube/index.ts";
import { unpackHistory } from "../../platform/history/index.ts";
import { Informer, type KubeClient } from "../../platform/kube/index.ts";
import { monotonicMs, NamedTimers, timestampMs } from "../../platform/process/index.ts";
import { findPlace, type GivenPlace } from "../cluster/find-namespace.ts";
import { chosenContext, type ClusterPlace, withCluster, scopeOf } from "../cluster/read-cluster.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { ControlPlaneFollower } from "./control-plane-follower.ts";
import { inReader, type KindList, type ReaderJobs } from "./reader.ts";
import { type LiveKind, watchedKinds } from "./watched-kinds.ts";

/** Changes within this time make one overview. A large cluster gets at most a third of the time for them. */
const gatherMs = 40;
/** A watch does not notice a server that hangs. */
const askServerEveryMs = 5000;
/** The doctor waits for the rest of a change, and pauses after a run for 20 times its CPU time. */
const examineAfterMs = 1000;
const minPauseMs = 5000;
const pausePerCpu = 20;
const maxAskedSpeakers = 32;

/** Ends the view when `use` has ended. Throws `UnreadableError` if the cluster cannot be found. */
export async function withLiveView<T>(
  given: GivenPlace,
  env: NodeJS.ProcessEnv,
  use: (view: LiveView) => Promise<T>,
): Promise<T> {
  const place = await findPlace({ ...given, isPassive: true }, env);
  return withCluster(place, env, async (client) => {
    const view = new LiveView(client, place, env);
    try {
      return await use(view);
    } finally {
      view.stop();
    }
  });
}

export class LiveView {
  readonly #client: KubeClient;
  readonly #place: ClusterPlace;
  readonly #env: NodeJS.ProcessEnv;
  readonly #cluster: LiveCluster;
  readonly #controlPlane: ControlPlaneFollower;
  readonly #informers: readonly Informer<KubeObject>[];
  readonly #unlisted: Set<LiveKind>;
  readonly #failures = new Map<LiveKind, Failure>();
  readonly #listeners = new Set<(overview: Overview) => void>();
  readonly #stopped = new AbortController();
  readonly #timers = new NamedTimers<"update" | "examine">((name) =>
    name === "update" ? this.#update() : this.examine(),
  );
  #overview: Overview;
  #isSilent = false;
  #updateNotBeforeMs = 0;
  #isUpdateDue = false;
  #doctor: "idle" | "due" | "running" = "idle";
  #examineNotBeforeMs = 0;
  /** What the doctor's last run began with. */
  #examined: string | undefined;

  constructor(client: KubeClient, place: ClusterPlace, env: NodeJS.ProcessEnv) {
    [this.#client, this.#place, this.#env] = [client, place, env];
    const { namespace } = place;
    this.#cluster = new LiveCluster(
      { context: chosenContext(place, env)?.name ?? "", namespace },
      timestampMs,
    );
    this.#controlPlane = new ControlPlaneFollower({ place, env }, () => this.#changed());
    this.#unlisted = new Set(watchedKinds);
    this.#informers = [...this.#unlisted].map((kind) => this.#watch(kind));
    this.#overview = this.#look();
    for (const informer of this.#informers) informer.start();
    this.#askServer().catch(() => {});
  }

  get overview(): Overview {
    return this.#overview;
  }

  /** Calling the result ends the calls. */
  follow(listener: (overview: Overview) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** The first overview with the doctor's result. Throws `UnreadableError` if the API server is away. */
  complete(): Promise<Overview> {
    return new Promise((resolve, reject) => {
      this.follow((overview) => {
        if (overview.connection === "away")
          reject(new UnreadableError(overview.notices[0]?.text ?? ""));
        else if (overview.doctor.atMs !== undefined) resolve(overview);
      });
    });
  }

  /** The text of `metallb explain` by Service. Rejects with an error whose message is for users. */
  explain(
    services: readonly string[],
    signal = this.#stopped.signal,
  ): Promise<Readonly<Record<string, string>>> {
    const { loadBalancerClass } = this.#cluster;
    const request = { job: "explain", place: this.#place, services, loadBalancerClass } as const;
    const ended = AbortSignal.any([signal, this.#stopped.signal]);
    return inReader<"explain">(request, this.#lists(), this.#env, ended);
  }

  /** Runs the doctor now, unless it runs already. */
  examine(): void {
    if (this.#doctor === "running") return;
    this.#timers.cancel("examine");
    [this.#doctor, this.#examined] = ["running", this.#situation()];
    this.#changed();
    void this.#runDoctor();
  }

  stop(): void {
    this.#stopped.abort();
    this.#timers.cancelAll();
    this.#controlPlane.stop();
    for (const informer of this.#informers) informer.stop();
  }

  /** What the watches keep up to date. The reader lists any other kind: a user may be allowed to list and not to watch. */
  #lists(): readonly KindList[] {
    return watchedKinds.flatMap((watched) => {
      const { kind } = watched;
      const isCurrent = kind !== "Event" && !this.#failures.has(watched);
      const objects = isCurrent ? this.#cluster.snapshot.all(kind) : undefined;
      return objects ? { kind, objects: [...objects.values()] } : [];
    });
  }

  #watch(watched: LiveKind): Informer<KubeObject> {
    const { kind, fieldSelector } = watched;
    // `isSynced` of the informer is true already while it delivers the last page.
    let isListed = false;
    const settle = (failure?: Failure): void => {
      if (failure === undefined) this.#failures.delete(watched);
      else this.#failures.set(watched, failure);
      this.#unlisted.delete(watched);
      this.#cluster.setListed(kind, isListed && (failure === undefined || isOutage(failure)));
      this.#changed();
    };
    return new Informer<KubeObject>(this.#client, scopeOf(kind, this.#place.namespace), {
      ...(fieldSelector && { fieldSelector }),
      onChange: (key, object) => {
        if (kind === "ConfigMap" && key.endsWith(`/${historyName}`)) void this.#addHistory(object);
        if (kind === "Event" && object)
          this.#cluster.addEvent(object as KubeEvent, isListed ? Date.now() : 0);
        const isVisible = kind === "Event" || this.#cluster.setObject(kind, key, object);
        if (isListed && isVisible) this.#changed();
      },
      onSynced: () => {
        isListed = true;
        settle();
      },
      onRecovered: settle,
      onError: settle,
    });
  }

  async #addHistory(configMap: KubeObject | undefined): Promise<void> {
    this.#cluster.addEntries((await unpackHistory(configMap)).entries, 0);
    this.#changed();
  }

  /** One missed answer may be a slow link. */
  async #askServer(): Promise<void> {
    for await (const _ of every(askServerEveryMs, undefined, { signal: this.#stopped.signal })) {
      const isSilent = !(await this.#client.isAvailable()) && !(await this.#client.isAvailable());
      if (isSilent !== this.#isSilent) this.#changed();
      this.#isSilent = isSilent;
    }
  }

  #changed(): void {
    if (this.#isUpdateDue || this.#stopped.signal.aborted) return;
    this.#isUpdateDue = true;
    this.#timers.set("update", Math.max(gatherMs, this.#updateNotBeforeMs - monotonicMs()));
  }

  #update(): void {
    const beganMs = monotonicMs();
    this.#isUpdateDue = false;
    this.#overview = this.#look();
    for (const listener of this.#listeners) listener(this.#overview);
    this.#updateNotBeforeMs = beganMs + 3 * (monotonicMs() - beganMs);
    if (this.#doctor !== "idle" || this.#overview.connection !== "live") return;
    if (this.#examined === this.#situation() && !this.#cluster.hasRenewedServices) return;
    this.#doctor = "due";
    const waitMs = Math.max(examineAfterMs, this.#examineNotBeforeMs - monotonicMs());
    this.#timers.set("examine", this.#examined === undefined ? 0 : waitMs);
  }

  #look(): Overview {
    const failures = [...this.#failures];
    // One kind may fail alone, as when its conversion webhook is down.
    const [, outage] =
      failures.find(([{ kind }, failure]) => kind === "Service" && isOutage(failure)) ?? [];
    const away =
      outage?.message ??
      (this.#isSilent ? "the API server does not answer, or is not ready" : undefined);
    const stale = this.#informers.some((informer) => informer.isSynced)
      ? "This is the last known state: "
      : "";
    const notices: ViewNotice[] =
      away === undefined
        ? failures.filter(([, failure]) => isOutage(failure)).map(failedWatch)
        : [{ health: "error", text: stale + away }];
    return this.#cluster.overview({
      nowMs: Date.now(),
      connection: away === undefined ? (this.#unlisted.size > 0 ? "connecting" : "live") : "away",
      notices: [...notices, ...missingPermissions(this.#failures, this.#place)],
      isExamining: this.#doctor === "running",
      controlPlane: this.#controlPlane.answers,
    });
  }

  /** The doctor runs again only when this changes, so a cluster at rest is not read again. */
  #situation(): string {
    const { services, nodes, history, notices, controlPlane } = this.#overview;
    const problems = [...services, ...nodes]
      .filter(hasProblem)
      .map(({ name, state }) => name + state);
    return JSON.stringify([
      this.#cluster.configVersion,
      this.#cluster.podsWithoutImage,
      history[0],
      notices,
      nodes.length,
      problems,
      controlPlane,
    ]);
  }

  async #runDoctor(): Promise<void> {
    const askedMs = Date.now();
    const all = this.#overview.nodes
      .filter(({ isWithoutSpeaker }) => !isWithoutSpeaker)
      .map(({ name }) => name);
    const nodes = all.length > maxAskedSpeakers ? all.slice(0, maxAskedSpeakers) : [];
    const request = { job: "examine", place: this.#place, nodes } as const;
    const { cpuMs, controlPlane, ...result } = await inReader<"examine">(
      request,
      this.#lists(),
      this.#env,
      this.#stopped.signal,
    ).catch(({ message }: Error): ReaderJobs["examine"]["result"] => {
      const skipped = [skippedChecks("cluster", "cluster", message)];
      return { findings: [], notes: [], skipped, speakers: [], hasAllSpeakers: false, cpuMs: 0 };
    });
    if (controlPlane && !this.#stopped.signal.aborted) this.#controlPlane.follow(controlPlane);
    this.#cluster.setExamination({ ...result, askedMs });
    this.#examineNotBeforeMs = monotonicMs() + Math.max(minPauseMs, pausePerCpu * cpuMs);
    this.#doctor = "idle";
    this.#changed();
  }
}

/** Not so a missing permission, and a kind that the cluster does not have. */
function isOutage({ status }: Failure): boolean {
  return status !== 403 && status !== 404;
}

function failedWatch([{ kind, effect }, { message }]: readonly [LiveKind, Failure]): ViewNotice {
  return {
    health: "warning",
    text: `The ${resourceOf(kind).plural} cannot be watched, so ${effect}: ${message}`,
  };
}

function missingPermissions(
  failures: ReadonlyMap<LiveKind, Failure>,
  place: ClusterPlace,
): ViewNotice[] {
  const refused = [...failures].flatMap(([kind, { status }]) => (status === 403 ? kind : []));
  return [...Map.groupBy(refused, ({ effect }) => effect)].map(([effect, kinds]) => {
    const plurals = [...new Set(kinds.map(({ kind }) => resourceOf(kind).plural))].join(", ");
    const { namespace } = scopeOf(kinds[0]!.kind, place.namespace);
    const where = namespace === undefined ? "in the whole cluster" : `in namespace ${namespace}`;
    return {
      health: "warning",
      text: `You lack permission to list and watch ${plurals} ${where}, so ${effect}`,
    };
  });
}

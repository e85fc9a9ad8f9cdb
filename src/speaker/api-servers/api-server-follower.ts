/**
 * Makes the endpoints of annotated Services follow the API servers. The speakers beside an API server check all of them,
 * and gossip what they find. All elections go by that. One speaker also writes it down, for kube-proxy and everybody else.
 */
import type { KnownService } from "../../announce/announcing/index.ts";
import {
  type ApiServer,
  apiServerService,
  apiServersIn,
  opinionField,
  opinionOf,
  type ServerVerdict,
  sliceOf,
  serverVerdictOf,
  writerAmong,
} from "../../announce/api-servers/index.ts";
import {
  isNotReady,
  type KnownSlice,
  type ServiceEndpoint,
} from "../../announce/election/index.ts";
import {
  apiServerFeature,
  apiServerProblem,
  apiServerSetting,
  asksForApiServers,
  type ServerCause,
} from "../../model/features/index.ts";
import type { StatusResponse } from "../../model/speaker-api/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { familyOfText, parseAddress } from "../../protocols/ip/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import { Reporter } from "../core/reporter.ts";
import { ProblemReporter } from "../core/reporting/problem-reporter.ts";
import type { SpeakerChange } from "../core/speaker-observer.ts";
import type { RingOffer } from "../ring/index.ts";
import { ServerChecks } from "./server-checks.ts";
import { SliceWriter } from "./slice-writer.ts";

/** What the feature collects from the speaker's start on, also before this code is loaded. */
export interface FollowerInput {
  /** The keys of the Services with the annotation, or with a slice that a speaker wrote. */
  readonly services: Set<string>;
  isSynced: boolean;
  /** The nodes with a metallb-ts speaker. Undefined without gossip. */
  speakers: ReadonlySet<string> | undefined;
  hasMetallbSpeakers: boolean;
  /** The nodes whose speaker is absent. */
  absent: ReadonlyMap<string, unknown>;
  readonly membership: RingOffer["membership"];
}

const pauseMs = 500;

export class ApiServerFollower {
  readonly #speaker: SpeakerContext;
  readonly #input: FollowerInput;
  readonly #checks: ServerChecks;
  readonly #writer = new SliceWriter();
  readonly #timers = new NamedTimers<"round" | "revise">((name) =>
    name === "round" ? void this.#round() : this.#revise(),
  );
  readonly #reporter: Reporter;
  readonly #blindness: ProblemReporter;
  /** Undefined: the endpoints of the API servers or a Node have changed. */
  #servers: readonly ApiServer[] | undefined;
  /** What this speaker has published. */
  #opinion: string | undefined;
  #state: "idle" | "running" | "closed" = "idle";

  constructor(speaker: SpeakerContext, input: FollowerInput) {
    this.#speaker = speaker;
    this.#input = input;
    this.#reporter = new Reporter(speaker);
    this.#blindness = new ProblemReporter(speaker, apiServerFeature.problems.blind);
    this.#checks = new ServerChecks(speaker.client, speaker.logger);
    this.#wake();
  }

  on(change: SpeakerChange): void {
    if (change.kind === "endpoints") this.#writer.forget(change.key);
    // Another speaker may have written while this one was cut off, and the watch may take long to show it.
    if (change.kind === "members") this.#writer.forget();
    // Such a change also brings the opinions of others.
    if (change.kind === "members" && this.#state === "running") this.#timers.set("revise", 0);
    if (change.kind === "node" || (change.kind === "endpoints" && change.key === apiServerService))
      this.#servers = undefined;
    this.#wake();
  }

  /** As the speakers have found the servers (CP-5). */
  revisedEndpoints(service: string): readonly ServiceEndpoint[] | undefined {
    if (!this.#input.services.has(service)) return undefined;
    const verdict = this.#isAgreed() ? this.#verdictOf(service) : undefined;
    const slices = this.#speaker.cluster.endpoints.slicesOf(service);
    const revised = slices.flatMap(({ endpoints, addresses }) =>
      endpoints.map((endpoint, at): ServiceEndpoint => {
        if (!endpoint.isApiServer) return endpoint;
        const address = addresses[at] ?? "";
        const leftOut = verdict ? verdict.inElection(address) : this.#ownObjection(address);
        if (leftOut) return { ...endpoint, isReady: false, canServe: false, leftOut };
        return verdict ? { ...endpoint, isReady: true, canServe: true } : endpoint;
      }),
    );
    // A verdict always has a server. If the slice lacks it, the watch is late, and another node has the address.
    return verdict || revised.some(({ canServe }) => canServe) ? revised : undefined;
  }

  status(): Partial<StatusResponse> {
    const apiServers = this.#checks.status;
    return apiServers ? { apiServers } : {};
  }

  close(): void {
    this.#state = "closed";
    this.#timers.cancelAll();
    this.#blindness.close();
    this.#checks.close();
  }

  #wake(): void {
    if (this.#state !== "idle" || !this.#input.isSynced || this.#input.services.size === 0) return;
    this.#state = "running";
    this.#timers.set("round", 0);
  }

  async #round(): Promise<void> {
    const { nodeName } = this.#speaker;
    const { services } = this.#input;
    const servers = this.#listedServers();
    const followed = [...services].filter((key) => this.#isFollowed(key));
    const isBeside = servers.some((server) => server.nodeName === nodeName);
    const checks = followed.length > 0 && (isBeside || this.#isWriter(servers));
    const listed = followed.flatMap((key) => this.#ownSlices(key)).flatMap(readyAddresses);
    // The others must not take this speaker for one of an earlier release meanwhile.
    if (checks && this.#opinion === undefined) this.#publish("");
    await this.#checks.round(checks ? servers : [], new Set(listed));
    if (this.#state === "closed") return;
    if (this.#opinion !== undefined) this.#publish(this.#ownOpinion(followed));
    this.#blindness.show(this.status());
    this.#revise();
    this.#act(servers);
    // One more round closes the connections.
    if (services.size > 0 || checks) this.#timers.set("round", pauseMs);
    else this.#state = "idle";
  }

  /** The Service leads to one port, so that is the one to check. */
  #listedServers(): readonly ApiServer[] {
    const { endpoints, nodes } = this.#speaker.cluster;
    return (this.#servers ??= apiServersIn(endpoints.slicesOf(apiServerService), nodes).map(
      (server, _, [first]) => ({ ...server, port: first!.port }),
    ));
  }

  #publish(opinion: string): void {
    if (opinion === this.#opinion) return;
    this.#opinion = opinion;
    this.#input.membership?.setMetaFields({ [opinionField]: opinion });
  }

  #ownOpinion(followed: readonly string[]): string {
    const { cluster, nodeName } = this.#speaker;
    const servers = this.#checks.servers.map((server) => {
      return { ...server, isOwn: server.nodeName === nodeName };
    });
    const services = followed.toSorted().map((key) => {
      const ip = cluster
        .serviceOf(key)
        ?.view.ingress.map(({ ip = "" }) => ip)
        .find(
          (ip) => parseAddress(ip) && familyOfText(ip) === familyOfText(servers[0]?.address ?? ""),
        );
      const certificates = ip === undefined ? new Map() : this.#checks.certificatesFor(ip);
      return { key, certificates, listed: new Set(this.#ownSlices(key).flatMap(readyAddresses)) };
    });
    return opinionOf({ servers, services, isBlind: this.#checks.blindness !== undefined });
  }

  #opinionOf(name: string): string | undefined {
    const isSelf = name === this.#speaker.nodeName;
    return isSelf ? this.#opinion : this.#input.membership?.metaFieldOf(name, opinionField);
  }

  #verdictOf(service: string): ServerVerdict | undefined {
    const names = new Set([this.#speaker.nodeName, ...this.#runningSpeakers()]);
    return serverVerdictOf(
      service,
      [...names].sort().map((name) => this.#opinionOf(name) ?? ""),
    );
  }

  /** Whether all that could own the address go by the verdict. MetalLB's speakers and earlier ones go by the slice. */
  #isAgreed(): boolean {
    if (this.#input.speakers === undefined || this.#input.hasMetallbSpeakers) return false;
    const [running, servers] = [this.#runningSpeakers(), this.#listedServers()];
    const checkers = [writerAmong(running, servers), ...servers.map(({ nodeName }) => nodeName)];
    return running.every((name) => !checkers.includes(name) || this.#opinionOf(name) !== undefined);
  }

  /** When a server returns is left to the writer, as the times of two speakers differ. */
  #ownObjection(address: string): ServerCause | undefined {
    const cause = this.#checks.servers.find((server) => server.address === address)?.cause;
    return cause === "recovering" ? undefined : cause;
  }

  #revise(): void {
    const { cluster, send } = this.#speaker;
    for (const key of this.#input.services) {
      const endpoints = cluster.endpoints.slicesOf(key).flatMap((slice) => slice.endpoints);
      if (this.#ownSlices(key).length > 0) send({ kind: "endpoints", key, endpoints });
    }
  }

  #act(servers: readonly ApiServer[]): void {
    const { cluster } = this.#speaker;
    const isWriter = this.#isWriter(servers);
    if (!isWriter) this.#writer.forget();
    for (const key of this.#input.services) {
      const known = cluster.serviceOf(key);
      if (isWriter && known !== undefined && !this.#isOfOtherClass(key)) {
        this.#write(known, servers);
        this.#report(known, servers);
      }
      this.#forgetIfOver(key);
    }
  }

  #isWriter(servers: readonly ApiServer[]): boolean {
    return writerAmong(this.#runningSpeakers(), servers) === this.#speaker.nodeName;
  }

  /** Without gossip every node runs a speaker. */
  #runningSpeakers(): readonly string[] {
    const { speakers, absent } = this.#input;
    if (speakers) return [...speakers].filter((name) => !absent.has(name));
    const nodes = [...this.#speaker.cluster.nodes.values()];
    return nodes.flatMap((node) => (isNotReady(node) ? [] : [node.metadata.name]));
  }

  #ownSlices(service: string): readonly KnownSlice[] {
    const slices = this.#speaker.cluster.endpoints.slicesOf(service);
    return slices.filter(({ endpoints }) => endpoints.some((endpoint) => endpoint.isApiServer));
  }

  #isOfOtherClass(service: string): boolean {
    const { cluster } = this.#speaker;
    const { type, loadBalancerClass } = cluster.serviceOf(service)?.view ?? {};
    return type === "LoadBalancer" && !cluster.servesClass(loadBalancerClass);
  }

  /** A mistyped value takes no endpoints away: only "false" does, or the removal of the annotation. */
  #isFollowed(service: string): boolean {
    const { cluster, namespace } = this.#speaker;
    const view = cluster.serviceOf(service)?.view;
    if (view === undefined || this.#isOfOtherClass(service)) return false;
    const { name } = apiServerSetting;
    const goesOn =
      (view.annotations[name] ?? "false") !== "false" && this.#ownSlices(service).length > 0;
    return asksForApiServers(
      goesOn ? { ...view, annotations: { [name]: "true" } } : view,
      namespace,
    );
  }

  #write({ view, reference }: KnownService, servers: readonly ApiServer[]): void {
    const { namespace, client } = this.#speaker;
    const { readyClient } = this.#checks;
    const verdict = this.#verdictOf(view.key);
    if (!this.#isFollowed(view.key)) {
      const isLeft = view.namespace === namespace && this.#ownSlices(view.key).length > 0;
      if (isLeft) this.#writer.keep(client, view.key, undefined);
    } else if (readyClient !== undefined && verdict !== undefined) {
      const checked = servers.map((server) => ({
        ...server,
        cause: verdict.inSlice(server.address),
      }));
      // The others may know a server that this speaker's watch has not shown yet.
      if (checked.every(({ cause }) => cause)) return;
      const slice = sliceOf({ ...view, uid: reference.uid ?? "" }, checked);
      this.#writer.keep(readyClient, view.key, slice);
    }
  }

  #report({ view, reference: object }: KnownService, servers: readonly ApiServer[]): void {
    const service = view.key;
    const problem = apiServerProblem(view, this.#speaker.namespace);
    const message =
      (problem && `${apiServerSetting.name}: ${problem.message}: ${problem.fix}`) ??
      this.#writer.refusalOf(service) ??
      (this.#isFollowed(service) ? this.#whyNoServer(servers) : undefined);
    if (message === undefined) return void this.#reporter.set(service, []);
    const warning = { type: "Warning", reason: "ApiServersNotFollowed", object, message } as const;
    const log = { op: "followApiServers", service };
    this.#reporter.set(service, [{ ...warning, log, identity: `${object.uid} ${message}` }]);
  }

  #whyNoServer(servers: readonly ApiServer[]): string | undefined {
    if (servers.length === 0)
      return `no EndpointSlice of ${apiServerService} lists an API server, or speakers may not read it, as with the manifest for a ConfigMap`;
    const { blindness } = this.#checks;
    return (
      blindness &&
      `no API server tells node ${this.#speaker.nodeName} that it is ready, so the endpoints stay as they are: ${blindness.error}`
    );
  }

  #forgetIfOver(service: string): void {
    const annotations = this.#speaker.cluster.serviceOf(service)?.view.annotations ?? {};
    if (apiServerSetting.name in annotations || this.#ownSlices(service).length > 0) return;
    this.#input.services.delete(service);
    this.#reporter.set(service, []);
    this.#writer.forget(service);
  }
}

function readyAddresses({ addresses, endpoints }: KnownSlice): readonly string[] {
  return addresses.filter((_, at) => endpoints[at]?.isReady);
}

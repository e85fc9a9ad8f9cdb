/** What would be, in full: the configuration as compiled, every service's addresses, and what decides who announces. */
import type { Finding } from "../config/index.ts";
import {
  endpointsOfObject,
  legacyBgpEndpoints,
  type Layer2Candidate,
  type ServiceEndpoint,
} from "../election/index.ts";
import { formatAddress } from "../ip/index.ts";
import type { Service } from "../kube/index.ts";
import {
  bgpFor,
  stageOf,
  type Announced,
  type BgpAnswer,
  type RingState,
  type Stage,
} from "./announcers.ts";
import { assignAddresses, type Assigned } from "./assign-addresses.ts";
import {
  assumedEndpoints,
  inOrder,
  missingConfiguration,
  missingNodes,
  withClusterIps,
  type ServiceOrder,
} from "./assumptions.ts";
import { endpointsOf, type ClusterView } from "./cluster-view.ts";
import {
  compileView,
  firstError,
  type Configuration,
  type ConfigurationOptions,
} from "./configuration.ts";
import { type AnnouncedNow, Layer2Preview } from "./layer2-preview.ts";
import { decisionsOf, type ProtocolDecisions, type ProtocolOnNode } from "./protocol-decisions.ts";

export interface PlanOptions extends Omit<ConfigurationOptions, "bgpType"> {
  /** `native`, `frr` or `frr-k8s`; undefined: as the input says, else native. */
  readonly bgpType?: string | undefined;
  /** In which order services ask for an address; `name` if absent. */
  readonly order?: ServiceOrder;
  /** `--lb-class` of both programs; empty: services without a class. */
  readonly loadBalancerClass?: string;
  /** `--ignore-exclude-lb` of the speaker. */
  readonly ignoresExcludeLabel?: boolean;
  /** Who of the speakers is there, and what they can answer; absent: Node objects say who is there. */
  readonly ring?: RingState | undefined;
  /** The protocols of the speakers besides layer 2 and BGP. */
  readonly protocols?: readonly ProtocolOnNode[];
}

export interface Outlook {
  readonly configuration: Configuration;
  /** Services of type LoadBalancer, by key, in the order of asking. */
  readonly assigned: ReadonlyMap<string, Assigned>;
  /** Every node's place for the addresses of a service; none if nobody would look at it. */
  readonly layer2Of: (key: string) => readonly Layer2Candidate[];
  /** All routes for the addresses of a service, and each node's reason. */
  readonly bgpOf: (key: string) => BgpAnswer;
  /** Of each other protocol what every node decides. */
  readonly decisionsOf: (key: string) => ProtocolDecisions;
  /** Keys of the other services that hold one of its addresses. */
  readonly sharersOf: (key: string) => readonly string[];
  readonly findings: readonly Finding[];
}

/** Runs what decides in the two programs over a view, as after a restart of both. Never throws. */
export function lookAhead(view: ClusterView, given: PlanOptions): Outlook {
  const options = { ...given, bgpType: given.bgpType ?? view.bgpType ?? "native" };
  const { order = "name", loadBalancerClass = "" } = options;
  const configuration = compileView(view, options);
  const complete = withClusterIps(view.services);
  const services = inOrder(complete.services, order);
  const assigned = assignAddresses(services, configuration.controller, loadBalancerClass);
  const balanced = [...assigned].filter(([, { service }]) => isBalanced(service));
  const assumed = assumedEndpoints(view);
  return {
    ...announcing({ view, configuration, assigned, options, assumed: assumed?.endpoints }),
    configuration,
    assigned: new Map(balanced),
    findings: [
      ...configuration.findings,
      ...missingConfiguration(view, options.namespace),
      ...(balanced.length > 0 ? complete.findings : []),
      ...missingNodes(view),
      ...(assumed !== undefined && balanced.length > 0 ? [assumed.finding] : []),
    ],
  };
}

/** A refused configuration is the reason for all that does not happen: no address, or no announcement of one. */
export function reasonIn({ configuration }: Outlook, one: Assigned): string {
  const { reason, ips } = one;
  const { controller, speakers } = configuration;
  const cause = ({ code, message }: Finding): string => `(${code}: ${message})`;
  const error = firstError(controller);
  if (error !== undefined) return `${reason} ${cause(error)}`;
  const silencing = firstError(speakers);
  if (ips.length === 0) return reason;
  if (speakers.kind === "accepted" && speakers.partly !== undefined) {
    const { leftOut, errors } = speakers.partly;
    const why = errors.slice(0, 1).map(cause).join();
    return `${reason}; speakers that start leave out ${leftOut.join(", ")} ${why}`;
  }
  if (silencing === undefined) return reason;
  return `${reason}; but speakers that start refuse the configuration and announce nothing ${cause(silencing)}`;
}

interface Scene {
  readonly view: ClusterView;
  readonly configuration: Configuration;
  readonly assigned: ReadonlyMap<string, Assigned>;
  readonly options: PlanOptions & ConfigurationOptions;
  /** Those that every service is taken to have. */
  readonly assumed: readonly ServiceEndpoint[] | undefined;
}

/** What the speakers make of it; nothing while their configuration is refused. */
function announcing(
  scene: Scene,
): Pick<Outlook, "layer2Of" | "bgpOf" | "decisionsOf" | "sharersOf"> {
  const { speakers } = scene.configuration;
  const { bgpType, ring } = scene.options;
  const ignoresExcludeLabel =
    scene.options.ignoresExcludeLabel === true || scene.view.ignoresExcludeLabel === true;
  const sharersOf = sharersIn(scene.assigned);
  if (speakers.kind !== "accepted") {
    return {
      layer2Of: () => [],
      bgpOf: () => ({ routes: [], nodes: [] }),
      decisionsOf: () => ({}),
      sharersOf,
    };
  }
  const stage = stageOf(speakers.config, scene.view.nodes, {
    ignoresExcludeLabel,
    bgpType,
    ring,
    speakers: scene.view.speakers,
  });
  const announcedOf = (key: string): Announced | undefined => announced(scene, stage, key);
  const { announcers } = scene.view;
  const announcedNow = function* (): Iterable<AnnouncedNow> {
    for (const key of [...scene.assigned.keys()].sort()) {
      const one = announcedOf(key);
      if (one !== undefined) yield { announced: one, announcer: announcers.get(key) };
    }
  };
  let layer2: Layer2Preview | undefined;
  const { protocols = [], loadBalancerClass: lbClass = "" } = scene.options;
  const { config } = speakers;
  const decide = decisionsOf(protocols, scene.view.nodes.keys(), { config, lbClass });
  return {
    decisionsOf: (key) => {
      const one = announcedOf(key);
      return one === undefined ? {} : decide(one);
    },
    layer2Of: (key) => {
      const one = announcedOf(key);
      if (one === undefined) return [];
      layer2 ??= new Layer2Preview(stage, announcedNow());
      return layer2.candidatesFor(one);
    },
    bgpOf: (key) => {
      const one = announcedOf(key);
      const sharers = sharersOf(key).map(announcedOf);
      if (one === undefined) return { routes: [], nodes: [] };
      return bgpFor(
        stage,
        one,
        sharers.filter((other) => other !== undefined),
      );
    },
    sharersOf,
  };
}

/** What the speakers look at for a service; undefined where the controller holds nothing for it. */
function announced(
  { view, assigned, assumed }: Scene,
  { config }: Stage,
  key: string,
): Announced | undefined {
  const one = assigned.get(key);
  const pool = one?.pool === undefined ? undefined : config.pools.get(one.pool);
  if (one === undefined || pool === undefined) return undefined;
  const fromObject = pool.protocol === "bgp" ? legacyBgpEndpoints : endpointsOfObject;
  const endpoints = assumed ?? endpointsOf(view, key, fromObject);
  return { service: one.service, ips: one.ips, pool, endpoints };
}

function sharersIn(assigned: ReadonlyMap<string, Assigned>): (key: string) => readonly string[] {
  const holders = new Map<string, string[]>();
  const textsOf = (key: string): string[] => {
    const { ips = [], pool } = assigned.get(key) ?? {};
    return pool === undefined ? [] : ips.map(formatAddress);
  };
  for (const key of assigned.keys()) {
    for (const ip of textsOf(key)) holders.set(ip, [...(holders.get(ip) ?? []), key]);
  }
  return (key) => {
    const all = new Set(textsOf(key).flatMap((ip) => holders.get(ip) ?? []));
    all.delete(key);
    return [...all];
  };
}

function isBalanced({ spec }: Service): boolean {
  return spec.type === "LoadBalancer";
}

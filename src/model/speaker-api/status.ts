/** `/status` of a speaker: what it currently does, with one part for each of its features. */
import type { ProblemWithFix } from "../../base/index.ts";
import type { FrrK8sStatus, FrrStatus, PeerStatus } from "./bgp.ts";
import type { ForwardingStatus } from "./forwarding.ts";
import type { GatewayStatus } from "./gateways.ts";
import type { WireResponse } from "./wire.ts";
import { has, isString, listOf, optional } from "./shape.ts";

export interface StatusResponse {
  /** The name of its node. */
  readonly self: string;
  /** The settings of the node that should change. */
  readonly advice?: string | undefined;
  readonly layer2?: Layer2Status;
  readonly wire?: WireResponse;
  /** Absent in older speakers. */
  readonly configuration?: ConfigurationStatus;
  /** Why the speaker is not Ready; absent if it is. */
  readonly unready?: string | undefined;
  /** Present while the node is evacuated. */
  readonly evacuatedSince?: string | undefined;
  /** Absent if port checks are off. */
  readonly ports?: PortsStatus;
  /** Present if connections are kept or a Service is balanced. */
  readonly forwarding?: ForwardingStatus;
  /** Present with `--answer-ping`. */
  readonly ping?: PingStatus;
  /** Present with `--refuse-closed-ports`. */
  readonly closedPorts?: { readonly problem?: ProblemWithFix | undefined };
  /** Present if the node has a pod of a Service with egress. */
  readonly egress?: readonly EgressStatus[];
  /** Present if an advertisement names a gateway that concerns the node. */
  readonly gateways?: readonly GatewayStatus[];
  /** Present while the speaker checks the API servers for a Service. */
  readonly apiServers?: ApiServersStatus | undefined;
  /** By the name of the BGPPeer. Absent if FRR has the sessions. */
  readonly bgp?: Readonly<Record<string, PeerStatus>>;
  /** Present: the FRR in the speaker's pod has the sessions. */
  readonly frr?: FrrStatus;
  /** Present: frr-k8s has the sessions. */
  readonly frrK8s?: FrrK8sStatus;
}

export interface ApiServersStatus {
  readonly servers: readonly {
    readonly address: string;
    readonly node?: string | undefined;
    /** The cause, if this speaker would leave it out. */
    readonly leftOut?: string | undefined;
    /** How it failed the last check. */
    readonly error?: string | undefined;
  }[];
  /** Present if no server has passed for a while, so the speaker cannot tell which are ready. */
  readonly blind?: { readonly cause: string; readonly error: string } | undefined;
}

export interface ConfigurationStatus {
  readonly state: "none" | "in-force" | "partly-refused" | "refused";
  /** What the errors cost. */
  readonly effect?: string;
  readonly errors?: readonly string[];
}

export interface Layer2Status {
  /** What answers ARP and NDP. Absent in older speakers, which have only `way`. */
  readonly mode?: "kernel" | "packet";
  readonly way: "kernel" | "packet";
  /** One word: `forced`, `possible`, `log-level`, `gave-up`, or the code of an error. */
  readonly reason: string;
  readonly explanation: string;
  readonly protocols: readonly ResponderStatus[];
  /** `passedOn`: the number of frames that the kernel left to the process, by reason. */
  readonly kernel?: KernelStatus & { readonly passedOn: Readonly<Record<string, number>> };
}

export interface ResponderStatus {
  readonly protocol: "arp" | "ndp";
  readonly interfaces: readonly string[];
  readonly addresses: number;
  readonly answers: number;
  readonly answersInKernel: number;
  /** The number of frames without an answer, by reason. */
  readonly drops: Readonly<Record<string, number>>;
}

export interface KernelStatus {
  /** Interfaces on which the kernel answers, and those that it leaves to the process. */
  readonly interfaces: readonly string[];
  readonly leftToUserSpace: readonly { readonly name: string; readonly error: string }[];
  /** Addresses that do not fit into the kernel's table; the process answers for them. */
  readonly withoutRoom: number;
  readonly heartbeat: { readonly holdsMs: number; readonly beatMsAgo: number };
}

export interface EgressStatus {
  readonly service: string;
  readonly address: string;
  /** The pod's own address. */
  readonly pod: string;
  readonly node: string;
  /** Why its connections do not leave from `address`. */
  readonly uncovered?: ProblemWithFix;
}

export interface PingStatus {
  /** The number of addresses that this speaker answers for. */
  readonly addresses: number;
  /** The number of requests and their fragments, by `answered` or the reason why not. */
  readonly packets: Readonly<Record<string, number>>;
  readonly problem?: PingProblem | undefined;
}

export interface PingProblem extends ProblemWithFix {
  /** `socket`: the speaker does not answer. `rules`: it does, and the kernel handles the requests too. */
  readonly lacks: "socket" | "rules";
}

export interface PortsStatus {
  /** The number of ports by reason. */
  readonly counts: Readonly<Record<string, number>>;
  /** Ports with a problem come first. */
  readonly checks: readonly PortCheckStatus[];
  /** Ports without a certain result, with the reason if the last check failed. Absent in older speakers. */
  readonly undecided?: readonly {
    readonly service: string;
    readonly failure?: string | undefined;
  }[];
  /** The evidence, while this node has given its addresses up because of its kube-proxy. */
  readonly kubeProxyDown?: string | undefined;
}

export interface PortCheckStatus {
  readonly service: string;
  readonly port: string;
  readonly owner: string;
  /** The status of the condition `Reached`, for this port alone. */
  readonly reached: string;
  readonly reason:
    | "DroppedBeforeNode"
    | "DroppedOnNode"
    | "DroppedOnReturn"
    | "NetworkPolicy"
    | "NoEndpoint"
    | "NotChecked"
    | "NotTcp"
    | "OptedOut"
    | "OtherInterface"
    | "PodAnswers"
    | "PodSilent"
    | "Refused"
    | "RejectedOnNode"
    | "ReversePathFilter"
    | "Silent"
    | "SourceRanges";
  readonly message: string;
}

/** Checks the parts that readers go through, so that a damaged response costs only its own node (ST-64). */
export function isStatusResponse(value: unknown): value is StatusResponse {
  const objects = listOf(has());
  const check = has({ owners: Array.isArray, answers: objects, strangers: objects });
  const checks = has({
    seen: has(),
    checks: listOf(check),
    askedByOthers: objects,
    conflicts: objects,
    setupConflicts: optional(objects),
  });
  return has({
    self: isString,
    layer2: optional(has({ protocols: objects })),
    wire: optional((wire) => has({ off: isString })(wire) || checks(wire)),
    configuration: optional(has({ state: isString, errors: optional(Array.isArray) })),
    ports: optional(has({ checks: objects })),
    forwarding: optional(
      has({
        subnets: listOf(has({ proved: Array.isArray })),
        balanced: listOf(has({ shares: objects })),
      }),
    ),
    ping: optional(has({ packets: has() })),
    gateways: optional(listOf(has({ pools: Array.isArray }))),
    bgp: optional((peers) => has()(peers) && objects(Object.values(peers as object))),
    frr: optional(has()),
    frrK8s: optional(has({ sessions: optional(objects) })),
  })(value);
}

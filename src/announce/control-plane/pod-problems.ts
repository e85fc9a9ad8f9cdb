/** Says what is wrong with a pod's API server, and who else has the address (CP-24). */
import type { ControlPlaneMember, ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import type { OwnerElection } from "./owner-election.ts";
import { hasFault, type PodMember } from "./pod-report.ts";
import type { NodeHealth, UnreadyCause } from "./server-health.ts";

interface ProblemSettings {
  /** As one text. */
  readonly addresses: string;
  readonly apiPort: number;
  readonly checkPorts?: readonly number[];
  readonly gossipPort: number;
  /** The path of the client certificate, and why it cannot be used. */
  readonly credentials: { readonly path: string; readonly error?: string | undefined } | undefined;
}

type Problems = ControlPlaneProblem[];

/** A server that has restarted once or twice has no problem any more. */
const unsteadyLapses = 3;
const readLog = "read the API server's log";

const when = (isSo: boolean, code: string, message: string, fix: string): Problems =>
  isSo ? [{ code, message, fix }] : [];

const isNamed = (member: PodMember): boolean =>
  member.state === "ready" && member.faults !== undefined && !hasFault(member, "unnamed");

/** Where no certificate has the address, clients use a name. */
export function shownMembers(members: readonly PodMember[]): ControlPlaneMember[] {
  return members.map(({ name, state, term, keeps, faults: all = [] }) => {
    const faults = all.filter((fault) => fault !== "unnamed" || members.some(isNamed));
    const keepsConnections = term === undefined && keeps !== undefined;
    return {
      name,
      state,
      term,
      ...(faults.length > 0 && { faults }),
      ...(keepsConnections && { keepsConnections }),
    };
  });
}

export function electionProblems(election: OwnerElection, settings: ProblemSettings): Problems {
  const { health } = election;
  return [
    ...outsideProblems(election, settings),
    ...secondHolderProblems(election, settings),
    ...(health.cause ? [unreadyProblem(health.cause, health, settings)] : []),
    ...expiryProblems(health),
    ...faultProblems(election, settings),
    ...when(hasFault(election.self, "blind"), "no-credentials", ...blindTexts(settings)),
  ];
}

function unreadyProblem(
  cause: UnreadyCause,
  { check: { answer, boundTo } }: NodeHealth,
  { apiPort }: ProblemSettings,
): ControlPlaneProblem {
  if (cause === "refused" && boundTo !== undefined) return boundProblem(boundTo);
  if (cause === "refused")
    return {
      code: "server-down",
      message: `no API server listens on port ${apiPort} of this node`,
      fix: "start it, or correct --api-port",
    };
  if (cause === "shutdown")
    return {
      code: "server-down",
      message: "this node's API server shuts down",
      fix: "wait for its restart",
    };
  const [why, fix] =
    answer.kind !== "answer"
      ? [
          `port ${apiPort} gives no HTTPS answer to /readyz within 1 s`,
          "check its etcd and --api-port",
        ]
      : cause === "etcd"
        ? ["the node has lost its connections to etcd", "check its etcd"]
        : [`/readyz has status ${answer.status}${failedChecks(answer.body)}`, readLog];
  return { code: "server-unready", message: `this node's API server is not ready: ${why}`, fix };
}

function expiryProblems({ faults, lastAnswer }: NodeHealth): Problems {
  if (lastAnswer === undefined || !faults.includes("expired")) return [];
  const { from, to, toMs } = lastAnswer.certificate;
  const what = lastAnswer.dateMs > toMs ? `expired on ${to}` : `is valid only from ${from}`;
  const message = `the certificate of this node's API server ${what}`;
  return when(
    true,
    "certificate",
    message,
    "renew it and restart the server, or correct the node's clock",
  );
}

function failedChecks(body: string): string {
  const names = Array.from(body.matchAll(/^\[-\]([\w/.-]{1,80})/gm), ([, name]) => name);
  return names.length === 0 ? "" : ` (${names.slice(0, 3).join(", ")})`;
}

const boundProblem = (boundTo: string): ControlPlaneProblem => ({
  code: "address-not-served",
  message: `this node's API server listens only on ${boundTo}`,
  fix: "let it listen on all addresses: remove its bind-address",
});

function faultProblems(
  { self, members, health }: OwnerElection,
  settings: ProblemSettings,
): Problems {
  const { addresses, apiPort } = settings;
  const { boundTo, closedPorts = [] } = health.check;
  const isReady = health.cause === undefined;
  const named = members.find(isNamed);
  const firewall = `let the firewalls pass port ${[apiPort, ...(settings.checkPorts ?? [])].join(", ")} of that address`;
  return [
    ...(isReady && hasFault(self, "address") ? [boundProblem(boundTo!)] : []),
    ...when(
      isReady && hasFault(self, "doubted"),
      "address-not-served",
      `connections to ${addresses} failed while this node was the owner`,
      `if the node had its own addresses then, ${firewall}; this ends by itself, or with a restart of this pod`,
    ),
    ...when(
      self.misses !== undefined,
      "owner-unreachable",
      `this node cannot connect to ${addresses}, which node ${self.misses} has`,
      firewall,
    ),
    ...when(
      closedPorts.length > 0,
      "port-closed",
      `port ${closedPorts.join(", ")} of this node takes no connections at ${addresses}`,
      "start its program and let it listen on all addresses, or correct --check-port",
    ),
    ...when(
      named !== undefined && hasFault(self, "unnamed"),
      "certificate",
      `the certificate of this node's API server lacks ${addresses}, unlike that of node ${named?.name}`,
      "add it to certSANs or tls-san, and renew the certificate",
    ),
    ...when(
      hasFault(self, "issuer"),
      "certificate",
      "the certificate of this node's API server is from another CA than those of most nodes",
      "sign it with the cluster's CA, or finish the change of the CA",
    ),
    ...when(
      isReady && health.lapses >= unsteadyLapses,
      "server-unready",
      "this node's API server is ready only at times",
      `${readLog}, and check etcd's disk`,
    ),
  ];
}

function blindTexts({ credentials }: ProblemSettings): [message: string, fix: string] {
  const effect = "so this pod may miss a server that is not ready";
  if (credentials === undefined)
    return [
      `/readyz refuses anonymous requests, ${effect}`,
      "print the pod again with --client-cert, such as the kubelet's",
    ];
  const what = credentials.error
    ? `/readyz needs credentials, and ${credentials.path} cannot be used (${credentials.error})`
    : `/readyz refuses the certificate ${credentials.path}`;
  return [
    `${what}, ${effect}`,
    "correct --client-cert and --client-key, or renew the certificate and restart this pod",
  ];
}

const removal = (addresses: string): string =>
  `if it is a former control plane node, remove ${addresses} there with ip address del`;

/** A pod of another ring is a problem of its own. */
function outsideProblems(
  { outsideHolder, strangers }: OwnerElection,
  settings: ProblemSettings,
): Problems {
  if (outsideHolder === undefined || strangers.some(({ term }) => term !== undefined)) return [];
  const { mac, former } = outsideHolder;
  const { addresses, gossipPort } = settings;
  const ports = `open ports ${gossipPort} and ${gossipPort + 1}`;
  if (former)
    return when(
      true,
      "owner-without-pod",
      `node ${former.name} has the address, and its pod is not in the ring`,
      `wait for that pod, or ${ports}`,
    );
  return when(
    true,
    "address-in-use",
    `a machine outside of the ring has the address${mac ? ` (MAC address ${mac})` : ""}`,
    `choose a free one, or stop kube-vip or keepalived there; ${removal(addresses)}; if it runs this pod, ${ports} or give --nodes`,
  );
}

function secondHolderProblems(
  { secondHolders, holders }: OwnerElection,
  { addresses }: ProblemSettings,
): Problems {
  return secondHolders.slice(0, 1).flatMap((mac) => {
    const former = holders.formerOwnerWith(mac);
    return when(
      true,
      "second-holder",
      `${former ? `node ${former.name}` : `the machine with MAC address ${mac}`} answers for ${addresses} too`,
      former
        ? "wait until it expires there, or start that node's pod"
        : `stop that; ${removal(addresses)}`,
    );
  });
}

/** The controller manager and the scheduler, which turn an API server into a cluster. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { kubeconfigText, type RealApiServer, type TokenUser } from "./api-server.ts";
import { startDaemon, type Daemon } from "./daemon.ts";

/** The users of the programs around the API server. Every cluster has roles with their permissions. */
const componentUsers = {
  "kube-controller-manager": userOf("system:kube-controller-manager"),
  "kube-scheduler": userOf("system:kube-scheduler"),
  "kube-proxy": userOf("system:kube-proxy"),
} as const;

function userOf(user: string, groups: readonly string[] = []): TokenUser {
  return { token: `${user.replaceAll(":", "-")}-token`, user, groups };
}

function nodeUser(name: string): TokenUser {
  return userOf(`system:node:${name}`, ["system:nodes"]);
}

/** All users that a cluster with these nodes needs. */
export function clusterUsers(nodeNames: readonly string[]): TokenUser[] {
  return [...Object.values(componentUsers), ...nodeNames.map(nodeUser)];
}

/**
 * The flags of an API server for a cluster with nodes. It has no kube-proxy, so it calls webhooks by their endpoints.
 */
export const clusterApiServerFlags = [
  "--authorization-mode=Node",
  "--enable-admission-plugins=NodeRestriction",
  "--allow-privileged=true",
  "--enable-aggregator-routing=true",
  "--kubelet-preferred-address-types=InternalIP",
];

/** Writes the kubeconfig of a component, or of a node's kubelet ("node:NAME"), to the server's state directory. */
export function componentKubeconfig(
  server: Pick<RealApiServer, "url" | "caFile">,
  stateDir: string,
  who: keyof typeof componentUsers | `node:${string}`,
): string {
  const user = who.startsWith("node:")
    ? nodeUser(who.slice("node:".length))
    : componentUsers[who as keyof typeof componentUsers];
  const file = join(stateDir, `${who.replace(":", "-")}.kubeconfig`);
  writeFileSync(file, kubeconfigText(server.url, server.caFile, user.token));
  return file;
}

export interface ControllersOptions {
  binaries: string;
  /** The state directory of the API server, which contains its keys. */
  stateDir: string;
  server: Pick<RealApiServer, "url" | "caFile">;
  podRanges: readonly string[];
}

/** Both retry while the API server is away, so they need no restart. */
export function startControllers(options: ControllersOptions): Daemon[] {
  const { binaries, stateDir, server, podRanges } = options;
  const start = (
    program: "kube-controller-manager" | "kube-scheduler",
    flags: string[] = [],
  ): Daemon => {
    const kubeconfig = componentKubeconfig(server, stateDir, program);
    const common = [
      ...["kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"].map(
        (flag) => `--${flag}=${kubeconfig}`,
      ),
      "--bind-address=127.0.0.1",
      "--secure-port=0",
      "--leader-elect=false",
      "--profiling=false",
    ];
    const logFile = join(stateDir, `${program}.log`);
    return startDaemon(join(binaries, program), [...common, ...flags], { logFile });
  };
  return [
    start("kube-controller-manager", [
      "--use-service-account-credentials=true",
      `--service-account-private-key-file=${join(stateDir, "pki", "sa.key")}`,
      `--root-ca-file=${server.caFile}`,
      `--cluster-cidr=${podRanges.join(",")}`,
      // By default the endpoints of a thousand Services take a minute.
      "--kube-api-qps=200",
      // The network gives the nodes their ranges.
      "--allocate-node-cidrs=false",
    ]),
    start("kube-scheduler"),
  ];
}

/** A real kube-apiserver with its etcd on loopback. RBAC is on, and all files are in one state directory. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { makeAuthority, makeServerCertificate, makeTokenKeys } from "./certificates.ts";
import { freePort, logTail, startDaemon, type Daemon } from "./daemon.ts";
import { etcdFlags } from "./etcd.ts";

/** Static bearer tokens of test users. A user without a role has no permissions. */
export const realTokens = {
  admin: { token: "admin-token", user: "admin", groups: ["system:masters"] },
  /** A second administrator, so that the audit log distinguishes the two. */
  program: { token: "program-token", user: "program", groups: ["system:masters"] },
  nobody: { token: "nobody-token", user: "nobody", groups: [] },
  alice: { token: "alice-token", user: "alice", groups: ["developers"] },
} as const;

/** A user with a static token. */
export interface TokenUser {
  readonly token: string;
  readonly user: string;
  readonly groups: readonly string[];
}

export interface RealApiServerOptions {
  /** The directory of `etcd` and `kube-apiserver` (see realkubeBinaries). */
  binaries: string;
  /** The directory for keys, data and logs. A second start in the same directory continues with them. */
  stateDir: string;
  /** The port of the API server; by default a free one. */
  port?: number;
  /** The address to listen on; by default 127.0.0.1. */
  address?: string;
  apiServerFlags?: string[];
  /** Further users. They are written when the state directory is new. */
  users?: readonly TokenUser[];
  readyTimeoutMs?: number;
  /** Keeps the processes running when this one ends (for `start` of the command line). */
  outliveParent?: boolean;
}

export interface RealApiServer {
  url: string;
  etcdUrl: string;
  port: number;
  /** The path of the administrator's kubeconfig. */
  kubeconfig: string;
  /** The path of the certificate of the server's authority. */
  caFile: string;
  tokens: typeof realTokens;
  etcd: Daemon;
  apiServer: Daemon;
  /** Kills both processes, as they need no graceful end here. */
  stop(): Promise<void>;
}

/** Starts etcd and kube-apiserver, and waits until the API server is ready. */
export async function startRealApiServer(options: RealApiServerOptions): Promise<RealApiServer> {
  const { stateDir, binaries, address = "127.0.0.1" } = options;
  mkdirSync(stateDir, { recursive: true, mode: 0o700 });
  const keys = await keysOf(stateDir, [address], options.users ?? []);
  const [port, etcdPort, peerPort] = [
    options.port ?? (await freePort()),
    await freePort(),
    await freePort(),
  ];
  const etcdUrl = `http://127.0.0.1:${etcdPort}`;
  const start = (program: string, flags: string[]): Daemon =>
    startDaemon(join(binaries, program), flags, {
      logFile: join(stateDir, `${program}.log`),
      outliveParent: options.outliveParent ?? false,
    });
  const etcd = start("etcd", etcdFlags(stateDir, etcdPort, peerPort));
  // kube-apiserver retries the connection to etcd, so both start at once.
  const flags = [...apiServerFlags(stateDir, port, address), `--etcd-servers=${etcdUrl}`];
  const apiServer = start("kube-apiserver", [...flags, ...(options.apiServerFlags ?? [])]);
  const url = `https://${address}:${port}`;
  const kubeconfig = join(stateDir, "admin.kubeconfig");
  writeFileSync(kubeconfig, kubeconfigText(url, keys.ca, realTokens.admin.token));
  const stop = async (): Promise<void> => {
    await Promise.all([apiServer.kill(), etcd.kill()]);
  };
  try {
    await ready(
      { url, ca: readFileSync(keys.ca), etcd, apiServer, stateDir },
      options.readyTimeoutMs,
    );
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    url,
    etcdUrl,
    port,
    kubeconfig,
    caFile: keys.ca,
    tokens: realTokens,
    etcd,
    apiServer,
    stop,
  };
}

/** The keys of a state directory, which are created once and then read again. */
export async function keysOf(
  stateDir: string,
  addresses: readonly string[],
  users: readonly TokenUser[],
): Promise<{ ca: string }> {
  const directory = join(stateDir, "pki");
  const ca = join(directory, "ca.crt");
  const done = join(directory, ".complete");
  if (!existsSync(done)) {
    mkdirSync(directory, { recursive: true });
    const authority = await makeAuthority(directory);
    const names = ["DNS:localhost", "DNS:kubernetes.default.svc", "IP:127.0.0.1"];
    names.push("IP:10.96.0.1", "IP:fd00:10:96::1");
    for (const address of addresses) if (address !== "127.0.0.1") names.push(`IP:${address}`);
    await makeServerCertificate(authority, directory, "apiserver", names);
    await makeTokenKeys(directory);
    const rows = [...Object.values(realTokens), ...users].map(
      ({ token, user, groups }) => `${token},${user},${user},"${groups.join(",")}"`,
    );
    writeFileSync(join(directory, "tokens.csv"), `${rows.join("\n")}\n`);
    writeFileSync(done, "");
  }
  return { ca };
}

export function apiServerFlags(stateDir: string, port: number, address: string): string[] {
  const key = (name: string): string => join(stateDir, "pki", name);
  return [
    `--bind-address=${address}`,
    `--advertise-address=${address}`,
    `--secure-port=${port}`,
    `--tls-cert-file=${key("apiserver.crt")}`,
    `--tls-private-key-file=${key("apiserver.key")}`,
    `--token-auth-file=${key("tokens.csv")}`,
    "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
    `--service-account-key-file=${key("sa.pub")}`,
    `--service-account-signing-key-file=${key("sa.key")}`,
    "--authorization-mode=RBAC",
    // Some distributions have it, and what works with it works without.
    "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
    "--service-cluster-ip-range=10.96.0.0/12",
    // The endpoints of the Service "kubernetes" must not contain a loopback address.
    `--endpoint-reconciler-type=${address.startsWith("127.") ? "none" : "lease"}`,
    "--profiling=false",
    "--shutdown-delay-duration=0s",
  ];
}

/** A kubeconfig with the path of the authority's certificate. */
export function kubeconfigText(server: string, caFile: string, token: string): string {
  return [
    "apiVersion: v1",
    "kind: Config",
    `clusters: [{name: realkube, cluster: {server: "${server}", certificate-authority: "${caFile}"}}]`,
    `users: [{name: me, user: {token: "${token}"}}]`,
    "contexts: [{name: me, context: {cluster: realkube, user: me}}]",
    "current-context: me",
    "",
  ].join("\n");
}

interface Starting {
  url: string;
  ca: Buffer;
  etcd: Daemon;
  apiServer: Daemon;
  stateDir: string;
}

/** Waits for /readyz. Fails with the end of the log if a process ends or the time is over. */
export async function ready(server: Starting, timeoutMs = 90_000): Promise<void> {
  const failure = (program: string, how: string): Error =>
    new Error(`${program} ${how}:\n${logTail(join(server.stateDir, `${program}.log`))}`);
  let dead: Error | undefined;
  void server.etcd.ended.then((how) => (dead ??= failure("etcd", `ended (${how})`)));
  void server.apiServer.ended.then((how) => (dead ??= failure("kube-apiserver", `ended (${how})`)));
  const deadline = Date.now() + timeoutMs;
  while (!(await isReady(server))) {
    if (dead) throw dead;
    if (Date.now() > deadline) throw failure("kube-apiserver", `not ready in ${timeoutMs} ms`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

function isReady({ url, ca }: Starting): Promise<boolean> {
  const headers = { authorization: `Bearer ${realTokens.admin.token}` };
  return new Promise((resolve) => {
    const probe = request(
      `${url}/readyz`,
      { ca, headers, timeout: 2000, agent: false },
      (reply) => {
        reply.resume();
        resolve(reply.statusCode === 200);
      },
    );
    probe.on("error", () => resolve(false));
    probe.on("timeout", () => probe.destroy());
    probe.end();
  });
}

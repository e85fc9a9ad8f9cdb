/** An embedded API server with all objects of manifests/metallb-native.yaml, for tests of the programs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { startApiServer } from "../../sandbox/apiserver/index.ts";
import { formatJson, parseJson } from "../../src/base/index.ts";

export interface ClusterAnswer {
  status: number;
  // oxlint-disable-next-line typescript/no-explicit-any -- whatever the server says
  body: any;
  /** The texts of `Warning:` headers. */
  warnings: readonly string[];
}

export interface MetallbCluster {
  url: string;
  /** Bearer tokens of an administrator and of the service accounts of both programs. */
  tokens: { admin: string; controller: string; speaker: string };
  /**
   * Sends one request as an administrator, or with `token`. PATCH is a merge patch. Integers above 2^53 are bigints.
   */
  request: (method: string, path: string, body?: unknown, token?: string) => Promise<ClusterAnswer>;
  close(): Promise<void>;
}

export interface MetallbClusterOptions {
  /** Whether the webhooks are registered. Without a controller they refuse every write. Default: false. */
  webhooks?: boolean;
  /** The address on which the server listens; default: 127.0.0.1. */
  host?: string;
  /** Whether Services may have cluster IPs of both families. Default: false. */
  isDualStack?: boolean | undefined;
}

const admin = "admin-token";
const namespace = "/api/v1/namespaces/metallb-system";
const webhookKind = "ValidatingWebhookConfiguration";

/**
 * RBAC is on, so each token has exactly the permissions of the manifest. The data are in memory, and `close` ends the
 * server.
 */
export async function startMetallbCluster({
  webhooks = false,
  host = "127.0.0.1",
  isDualStack,
}: MetallbClusterOptions = {}): Promise<MetallbCluster> {
  const groups = ["system:masters", "system:authenticated"];
  const server = await startApiServer({
    dataFile: ":memory:",
    host,
    port: 0,
    tokens: { [admin]: { name: "admin", groups } },
    rbac: true,
    ...(isDualStack && { serviceCidr: "10.96.0.0/16,fd00:96::/112" }),
  });
  const request: MetallbCluster["request"] = (method, path, body, token = admin) =>
    send(server.url, { method, path, body, token });
  for (const object of metallbManifest()) {
    if (object.kind === webhookKind && !webhooks) continue;
    await done(request("POST", collectionOf(object), object));
  }
  const tokenOf = async (account: string): Promise<string> => {
    const path = `${namespace}/serviceaccounts/${account}/token`;
    return (await done(request("POST", path, { spec: {} }))).body.status.token;
  };
  const controller = await tokenOf("controller");
  const speaker = await tokenOf("speaker");
  return {
    url: server.url,
    tokens: { admin, controller, speaker },
    request,
    close: () => server.close(),
  };
}

interface ManifestObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string };
}

/** The objects of manifests/metallb-native.yaml, in their order. */
export function metallbManifest(): ManifestObject[] {
  const file = join(import.meta.dirname, "../../manifests/metallb-native.yaml");
  const documents = parseAllDocuments(readFileSync(file, "utf8"));
  return documents.map((document) => document.toJS() as ManifestObject);
}

/** The API path of a kind. The kinds in the manifest have regular plurals. */
export function collectionOf({ apiVersion, kind, metadata }: ManifestObject): string {
  const root = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  const place = metadata.namespace ? `/namespaces/${metadata.namespace}` : "";
  return `${root}${place}/${kind.toLowerCase()}s`;
}

async function done(answer: Promise<ClusterAnswer>): Promise<ClusterAnswer> {
  const given = await answer;
  if (given.status < 300) return given;
  throw new Error(`the embedded server refused: ${given.body.message}`);
}

async function send(
  url: string,
  { method, path, body, token }: { method: string; path: string; body: unknown; token: string },
): Promise<ClusterAnswer> {
  const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const reply = await fetch(url + path, {
    method,
    // A test that waits for a command also blocks the server. It then closes a connection that the client is about to
    // reuse.
    headers: { authorization: `Bearer ${token}`, "content-type": type, connection: "close" },
    ...(body === undefined ? {} : { body: formatJson(body) }),
  });
  const reported = reply.headers.get("warning") ?? "";
  const warnings = [...reported.matchAll(/299 - ("(?:[^"\\]|\\.)*")/g)].map(
    ([, text]) => JSON.parse(text!) as string,
  );
  return { status: reply.status, body: parseJson(await reply.text()), warnings };
}

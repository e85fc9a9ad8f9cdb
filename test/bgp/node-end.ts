/** The node's end of a cable, with an API server of ours on it. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { LineProgram, type TestNetwork } from "../support/index.ts";
import { metallbCommand } from "../support/metallb-process.ts";

const api = "127.0.0.1:16443";
export const node = [process.execPath, "--disable-warning=ExperimentalWarning"];

export type ApiCall = readonly [method: string, path: string, body: object];

/** `metallb apiserver` has cluster IPs of one family. */
function dualStackServer(kubeconfig: string): string[] {
  const [host, port] = api.split(":");
  const serviceCidr = "10.96.0.0/16,fd00:96::/112";
  const options = { dataFile: ":memory:", host, port: Number(port), serviceCidr };
  const code = `import { writeFileSync } from "node:fs";
    import { startApiServer } from "${import.meta.resolve("../../sandbox/apiserver/index.ts")}";
    const server = await startApiServer(${JSON.stringify(options)});
    writeFileSync(${JSON.stringify(kubeconfig)}, server.kubeconfig);
    console.log("serving on", server.url);`;
  return [...node, "--input-type=module", "-e", code];
}

/** Starts the API server for one test. Returns its kubeconfig, and a directory that goes with the test. */
export async function startApi(
  t: TestContext,
  wire: TestNetwork,
  { isDualStack = false } = {},
): Promise<{ directory: string; kubeconfig: string }> {
  const directory = mkdtempSync(join(tmpdir(), "bgp-node-"));
  const kubeconfig = join(directory, "kubeconfig");
  const flags = ["--data-file", ":memory:", "--listen", api, "--kubeconfig-out", kubeconfig];
  const command = isDualStack
    ? dualStackServer(kubeconfig)
    : [...metallbCommand, "apiserver", ...flags];
  const server = new LineProgram(wire.on("node", command));
  t.after(async () => {
    await server.stop("SIGKILL");
    rmSync(directory, { recursive: true });
  });
  await server.line((line) => line.includes("serving on"));
  return { directory, kubeconfig };
}

/** Runs JavaScript there; returns what it prints. */
export function runOnNode(wire: TestNetwork, code: string): string {
  const { status, stdout } = wire.run("node", [...node, "--input-type=module", "-e", code]);
  assert.equal(status, 0, stdout);
  return stdout;
}

export function callApi(wire: TestNetwork, calls: readonly ApiCall[]): void {
  runOnNode(
    wire,
    `for (const [method, path, body] of ${JSON.stringify(calls)}) {
      const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
      const answer = await fetch("http://${api}" + path, {
        method, headers: { "content-type": type }, body: JSON.stringify(body) });
      if (!answer.ok) { console.log(path, await answer.text()); process.exit(1); } }`,
  );
}

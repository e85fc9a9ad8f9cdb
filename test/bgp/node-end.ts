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

/** Starts the API server for one test. Returns its kubeconfig, and a directory that goes with the test. */
export async function startApi(
  t: TestContext,
  wire: TestNetwork,
): Promise<{ directory: string; kubeconfig: string }> {
  const directory = mkdtempSync(join(tmpdir(), "bgp-node-"));
  const kubeconfig = join(directory, "kubeconfig");
  const flags = ["--data-file", ":memory:", "--listen", api, "--kubeconfig-out", kubeconfig];
  const server = new LineProgram(wire.on("node", [...metallbCommand, "apiserver", ...flags]));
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

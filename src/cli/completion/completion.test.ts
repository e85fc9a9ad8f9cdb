import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { runComplete as completeAmong, runCompletion } from "./completion.ts";
import { verbs } from "../verbs.ts";

const directory = mkdtempSync(join(tmpdir(), "metallb-completion-"));
after(() => rmSync(directory, { recursive: true }));

const runComplete = completeAmong.bind(undefined, verbs);

type Run = typeof runComplete | typeof runCompletion;

async function run(verb: Run, ...argv: string[]) {
  let [out, err] = ["", ""];
  const output = {
    out: (text: string) => void (out += text),
    err: (text: string) => void (err += text),
    hasColours: false,
  };
  const status = await verb(argv, {}, output);
  return { status, out, err };
}

describe("metallb completion", () => {
  it("completes verbs, flags, their values and words, and says where files fit", async () => {
    for (const [line, ...expected] of [
      ["mi", "migrate", ":4"],
      ["help li", "lint", ":4"],
      ["explain ", "service", ":4"],
      ["explain -n shop ser", "service", ":4"],
      ["lint --out", "--output", ":4"],
      ["lint -o ", "text", "json", "sarif", ":4"],
      ["lint a.yaml --output=s", "sarif", ":4"],
      ["lint a.yaml ", ":0"],
      ["plan --against c", "cluster", ":0"],
      ["plan --context ", ":4"],
      ["controller --config ", ":0"],
      ["none ", ":0"],
    ] as const) {
      const { out } = await run(runComplete, ...line.split(" "));
      const texts = out.split("\n").map((candidate) => candidate.split("\t")[0]);
      assert.deepEqual(texts, [...expected, ""], line);
    }
  });

  it("completes names by the cluster, and nothing where it cannot be asked", async () => {
    const service = (name: string, type: string) => ({ metadata: { name }, spec: { type } });
    const lists: Record<string, object[]> = {
      "/api/v1/namespaces/shop/services": [
        service("web", "LoadBalancer"),
        service("db", "ClusterIP"),
        service("api", "LoadBalancer"),
      ],
      "/api/v1/nodes": [{ metadata: { name: "n1" } }],
    };
    const server = createServer((request, response) => {
      const items = lists[request.url ?? ""];
      response.statusCode = items === undefined ? 403 : 200;
      response.end(JSON.stringify({ items }));
    });
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const kubeconfig = join(directory, "kubeconfig");
    const contexts = [{ name: "lab", context: { cluster: "lab", namespace: "shop" } }];
    const clusters = [{ name: "lab", cluster: { server: url } }];
    writeFileSync(kubeconfig, JSON.stringify({ "current-context": "lab", contexts, clusters }));
    const flags = ["--kubeconfig", kubeconfig];
    const complete = async (verb: string, ...words: string[]) =>
      (await run(runComplete, verb, ...flags, ...words)).out;
    assert.equal(await complete("explain", "svc", ""), "web\napi\n:4\n");
    assert.equal(await complete("explain", "svc", "w"), "web\n:4\n");
    assert.equal(await complete("status", "--node", ""), "n1\n:4\n");
    assert.equal(await complete("evacuate", ""), "n1\n:4\n");
    assert.equal(await complete("explain", "-n", ""), ":4\n");
    server.close();
  });

  it("prints a script by which bash completes a line", async () => {
    const { out: script } = await run(runCompletion, "bash");
    const main = join(import.meta.dirname, "../main.ts");
    const program = `metallb() { "${process.execPath}" "${main}" "$@"; }`;
    const line = "COMP_LINE='metallb lint --output=sa'; COMP_POINT=23";
    const words = [program, script, line, "_metallb", 'echo "${COMPREPLY[@]}"'];
    const { stdout } = spawnSync("bash", ["-c", words.join("\n")], { encoding: "utf8" });
    assert.equal(stdout, "sarif\n");
  });

  it("has a script for zsh and fish too, and names the shells for another word", async () => {
    assert.match((await run(runCompletion, "zsh")).out, /^#compdef metallb\n/);
    assert.match((await run(runCompletion, "fish")).out, /\ncomplete -c metallb /);
    for (const argv of [[], ["tcsh"], ["toString"], ["bash", "zsh"]]) {
      const { status, err } = await run(runCompletion, ...argv);
      assert.equal(status, 2);
      assert.match(err, /^metallb completion: name one shell: bash, zsh, fish\n/);
    }
  });
});

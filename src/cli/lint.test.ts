/** `metallb lint` as users call it: arguments, exit status, and output. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { runLint } from "./lint.ts";

const directory = mkdtempSync(join(tmpdir(), "metallb-lint-"));
after(() => rmSync(directory, { recursive: true }));

const metadata = "metadata: {name: lan, namespace: metallb-system}";
const pool = (address: string) =>
  `apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\n${metadata}\nspec: {addresses: [${address}]}\n`;
const advertisement = `---\napiVersion: metallb.io/v1beta1\nkind: L2Advertisement\n${metadata}\n`;

function file(name: string, text: string | Buffer): string {
  const path = join(directory, name);
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text);
  return path;
}

async function lint(...argv: string[]) {
  const said = { out: "", err: "" };
  const output = {
    out: (text: string) => void (said.out += text),
    err: (text: string) => void (said.err += text),
    hasColours: argv.includes("--mode"),
  };
  return { status: await runLint(argv, {}, output), ...said };
}

describe("metallb lint", { timeout: 120_000 }, () => {
  it("CFG-10: exits 0 for clean files, 1 for errors", async () => {
    const good = file("good.yaml", pool("10.0.0.0/24") + advertisement);
    const bad = file("bad.yaml", pool("10.0.0.1"));
    assert.deepEqual(await lint(good), {
      status: 0,
      out: "0 errors, 0 warnings in 1 file\n",
      err: "",
    });
    const { status, out } = await lint(bad);
    assert.equal(status, 1);
    assert.match(out, /bad\.yaml:4:20: error CFG-10: /);
    assert.match(out, /1 error, 0 warnings in 1 file\n$/);
  });

  it("shows users' text on bounded lines that do nothing to a terminal", async () => {
    const [{ out }, { err }] = await Promise.all([
      lint(file("odd.yaml", pool(`"${"x".repeat(200_000)}", "\\e[31m\\n"`))),
      lint("no\u001b[31m\nsuch.yaml"),
    ]);
    assert.match(`${out}${err}`, /^[^\p{Cc}]{0,2100}(?:\n[^\p{Cc}]{0,2100})+\n$/u);
    assert.match(err, /cannot read no\\x1b\[31m\\nsuch\.yaml: /);
  });

  it("says why it cannot read, without the words of the system call", async () => {
    const absent = join(directory, "absent.yaml");
    const file = await lint(absent);
    const text = `metallb lint: cannot read ${absent}: no such file or directory\n`;
    assert.deepEqual([file.status, file.err], [2, text]);
    const web = await lint("https://example.com/pools.yaml");
    assert.match(web.err, /: it is no file; download it, or give - and pipe it in\n$/);
  });

  it("CFG-10: accepts a reader that stops early, such as head", async () => {
    const addresses = Array.from({ length: 2000 }, () => "10.0.0.1").join();
    const path = file("long.yaml", pool(addresses));
    const main = join(import.meta.dirname, "main.ts");
    const child = spawn(process.execPath, [main, "lint", path], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let said = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (said += text));
    await once(child.stdout, "data");
    child.stdout.destroy();
    const [status] = (await once(child, "close")) as [number];
    assert.deepEqual([status, said], [1, ""]);
  });

  it("CFG-10: a directory may be named like a file", async () => {
    file("odd/sub.yaml/a.yaml", pool("10.0.0.1"));
    const { status, out } = await lint(join(directory, "odd"));
    assert.equal(status, 1);
    assert.match(out, /sub\.yaml\/a\.yaml:4:20: error CFG-10/);
  });

  it("CFG-10: reads UTF-16 as shells write it, and refuses what is no text", async () => {
    const text = Buffer.from(`\ufeff${pool("10.0.0.1")}`, "utf16le");
    for (const bytes of [text, Buffer.from(text).swap16()]) {
      const { status, out } = await lint(file("wide.yaml", bytes));
      assert.equal(status, 1);
      assert.match(out, /:4:20: error CFG-10/);
    }
    const { status, err } = await lint(file("binary.yaml", Buffer.from([0x61, 0xff, 0x80])));
    assert.equal(status, 2);
    assert.match(err, /^metallb lint: cannot read .*binary\.yaml: it is not text in UTF-8\n$/);
  });

  it("CFG-13: reads directories with all below, and only manifests", async () => {
    file("tree/a.yaml", pool("10.0.0.0/24"));
    file("tree/deep/b.yml", pool("10.0.1.0/24"));
    file("tree/deep/c.json", "{}");
    file("tree/notes.txt", ": [");
    const { status, out } = await lint("-o", "json", join(directory, "tree"));
    const report = JSON.parse(out) as { findings: { code: string }[]; passedOver: string[] };
    assert.equal(status, 1);
    assert.deepEqual(
      report.findings.map(({ code }) => code),
      ["CFG-13"],
    );
    assert.deepEqual(report.passedOver, [join(directory, "tree/deep/c.json")]);
  });

  it("YAML: passes over files of a directory that are no objects, and warns of those that are no text", async () => {
    file("mixed/pool.yaml", pool("10.0.0.0/24") + advertisement);
    file("mixed/chart/values.yaml", "replicas: 2\n");
    file("mixed/chart/templates/web.yaml", "{{- if .Values.web }}\nkind: Service\n{{- end }}\n");
    assert.match(
      (await lint(join(directory, "mixed"))).out,
      /^2 files hold no Kubernetes objects: .*values\.yaml\n0 errors, 0 warnings in 3 files\n$/,
    );
    file("mixed/menu.yaml", Buffer.from("title: caf\u00e9\n", "latin1"));
    const { status, out } = await lint(join(directory, "mixed"));
    assert.equal(status, 0);
    assert.match(out, /menu\.yaml:1:1: warning YAML: not text in UTF-8/);
    file("mixed/bureau.yaml", Buffer.from(`# b\u00fcro\n${pool("10.0.1.0/24")}`, "latin1"));
    assert.equal((await lint(join(directory, "mixed"))).status, 1);
  });

  it("CFG-13: reads each file once, whatever links lead to it, also in a circle", async () => {
    const path = file("linked/packages/a/pool.yaml", pool("10.0.0.0/24") + advertisement);
    mkdirSync(join(directory, "linked/modules"));
    symlinkSync("../packages/a", join(directory, "linked/modules/a"));
    symlinkSync("..", join(directory, "linked/packages/up"));
    symlinkSync("gone.yaml", join(directory, "linked/lost.yaml"));
    const { out } = await lint(join(directory, "linked"), path);
    assert.equal(out, "0 errors, 0 warnings in 1 file\n");
  });

  it("fails for warnings only with --strict", async () => {
    const silent = file("silent.yaml", pool("10.0.0.0/24"));
    assert.equal((await lint(silent)).status, 0);
    assert.equal((await lint(silent, "--strict")).status, 1);
  });

  it("CFG-10: writes SARIF", async () => {
    const { out } = await lint("--output=sarif", file("s.yaml", pool("10.0.0.1")));
    assert.equal((JSON.parse(out) as { version: string }).version, "2.1.0");
  });

  it("exits 2 for what cannot be read and for flags that mean nothing", async () => {
    for (const argv of [
      [join(directory, "absent.yaml")],
      [],
      ["--mode", "quagga", directory],
      ["-o", "xml", directory],
      ["--legacy-version", "0.8.0", directory],
      ["--what", directory],
    ]) {
      const { status, out, err } = await lint(...argv);
      assert.deepEqual([status, out], [2, ""], argv.join(" "));
      assert.match(err, /^metallb lint: /);
    }
  });

  it("CFG-27, LC-4: knows modes, namespaces and legacy versions", async () => {
    const late =
      "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: config, namespace: edge}\ndata: {config: 'bfd-profiles: []'}\n";
    const map = file("late.yaml", late);
    const flags = ["--namespace", "edge", "--legacy-version", "0.9.5"];
    assert.equal((await lint(map, "-n", "edge")).status, 0);
    assert.equal((await lint(map, ...flags)).status, 1);
    const spec = "{myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, disableMP: true}";
    const peer = file(
      "peer.yaml",
      `apiVersion: metallb.io/v1beta2\nkind: BGPPeer\nmetadata: {name: a}\nspec: ${spec}\n`,
    );
    assert.equal((await lint(peer)).status, 1);
    assert.equal((await lint(peer, "--mode", "frr")).status, 0);
  });

  it("has colours on a terminal only", async () => {
    const bad = file("colour.yaml", pool("10.0.0.1"));
    assert.equal((await lint(bad)).out.includes("\u001b"), false);
    assert.equal((await lint(bad, "--mode", "native")).out.includes("\u001b[31m"), true);
  });

  it("prints its flags", async () => {
    const { status, out } = await lint("-h");
    assert.equal(status, 0);
    assert.match(out, /--legacy-version/);
  });
});

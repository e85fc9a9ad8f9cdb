/** The launcher's search for programs, in directories with programs of the test. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { after, describe, it } from "node:test";

const search = join(dirname(import.meta.dirname), "bin/find-program.mjs");
const directory = mkdtempSync(join(tmpdir(), "programs-"));
after(() => rmSync(directory, { recursive: true }));

/** A directory with one program that always prints this. */
function directoryWith(name: string, program: string, says: string): string {
  const path = join(directory, name);
  mkdirSync(path);
  writeFileSync(join(path, program), `#!/bin/sh\necho '${says}'\n`, { mode: 0o755 });
  return path;
}

/** Whether it is found, the messages, and the first directory of the PATH afterwards. */
function find(program: string, directories: readonly string[]) {
  const code =
    `const { hasProgram } = await import(${JSON.stringify(search)});` +
    `console.log(JSON.stringify([hasProgram(${JSON.stringify(program)}), process.env.PATH]));`;
  const words = ["--input-type=module", "-e", code];
  const env = { PATH: directories.join(delimiter) };
  const { stdout, stderr } = spawnSync(process.execPath, words, { env, encoding: "utf8" });
  const [isFound, path] = JSON.parse(stdout) as [boolean, string];
  return { isFound, said: stderr, first: path.split(delimiter)[0] };
}

describe("the search for a program", () => {
  const busybox = directoryWith("busybox", "diff", "BusyBox v1.35.0 multi-call binary.");
  const gnu = directoryWith("gnu", "diff", "diff (GNU diffutils) 3.8");

  it("takes the one that is meant, and puts it before another of the same name", () => {
    assert.deepEqual(find("diff", [gnu, busybox]), { isFound: true, said: "", first: gnu });
    assert.deepEqual(find("diff", [busybox, gnu]), { isFound: true, said: "", first: gnu });
  });

  it("names the one that is not meant where there is no other", () => {
    const { isFound, said } = find("diff", [busybox]);
    assert.equal(isFound, false);
    const path = join(busybox, "diff");
    const words = `${path} is not the diff that is needed; it says: BusyBox v1.35.0`;
    assert.ok(said.includes(words), said);
  });

  it("refuses a kubectl that is too old, and understands both forms of its version", () => {
    const says = (minor: string): string =>
      `Client Version: version.Info{Major:"1", Minor:"${minor}", GitVersion:"v1.${minor}.5"}`;
    const old = directoryWith("old", "kubectl", says("18"));
    assert.equal(find("kubectl", [old]).isFound, false);
    assert.equal(find("kubectl", [directoryWith("debian", "kubectl", says("20"))]).isFound, true);
    const recent = directoryWith("recent", "kubectl", "Client Version: v1.36.3");
    assert.equal(find("kubectl", [old, recent]).first, recent);
  });

  it("uses the name alone if nothing else is known, and returns nothing if there is no program", () => {
    const other = directoryWith("other", "apt-get", "whatever");
    assert.equal(find("apt-get", [other]).isFound, true);
    assert.deepEqual(find("diff", [other]), { isFound: false, said: "", first: other });
  });
});

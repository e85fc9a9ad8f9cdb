/** Real MetalLB in two releases. They are built once through Go's module proxy, into a cache outside of the project. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** The proxy does not have v0.9.5, and v0.9.6 is the most similar release. */
export type ReferenceVersion = "v0.9.6" | "v0.16.1";
export type ProgramName = "controller" | "speaker";

const modulePath = "go.universe.tf/metallb";

/** The path of the program. Throws if this machine neither has it nor can build it. */
export function metallbReference(version: ReferenceVersion, program: ProgramName): string {
  const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  const directory = join(cache, "metallb-reference", version);
  const path = join(directory, program);
  if (existsSync(path)) return path;
  process.stderr.write(`building MetalLB ${version}, ${program}\n`);
  mkdirSync(directory, { recursive: true });
  execFileSync("go", ["install", `${modulePath}/${program}@${version}`], {
    cwd: "/",
    env: { ...process.env, CGO_ENABLED: "0", GOFLAGS: "-buildvcs=false", GOBIN: directory },
    stdio: ["ignore", "pipe", "inherit"],
  });
  return path;
}

/** The path of the release's own manifest, as it was published. It stays in Go's module cache. */
export function referenceManifest(version: ReferenceVersion): string {
  const args = ["mod", "download", "-json", `${modulePath}@${version}`];
  const { Dir: directory } = JSON.parse(
    execFileSync("go", args, { cwd: "/", encoding: "utf8" }),
  ) as {
    Dir: string;
  };
  const names = {
    "v0.9.6": "manifests/metallb.yaml",
    "v0.16.1": "config/manifests/metallb-native.yaml",
  };
  return join(directory, names[version]);
}

/**
 * Helm and Prometheus for the tests of the chart, frr-k8s for those of BGP, and GoBGP for benchmarks. Built once through Go's
 * module proxy, into the user's cache:
 *
 *   node tools/go-programs.ts    # minutes when Go's cache is cold; tells where they are
 *
 * Tests that need them skip until then.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";

const programs = {
  helm3: { source: "helm.sh/helm/v3/cmd/helm", version: "v3.22.2" },
  helm4: { source: "helm.sh/helm/v4/cmd/helm", version: "v4.3.2" },
  promtool: { source: "github.com/prometheus/prometheus/cmd/promtool", version: "v0.316.0" },
  prometheus: { source: "github.com/prometheus/prometheus/cmd/prometheus", version: "v0.316.0" },
  "frr-k8s": { source: "github.com/metallb/frr-k8s/cmd/frr-k8s-controller", version: "v0.0.25" },
  "frr-status": { source: "github.com/metallb/frr-k8s/cmd/status", version: "v0.0.25" },
  gobgpd: { source: "github.com/osrg/gobgp/v3/cmd/gobgpd", version: "v3.37.0" },
  gobgp: { source: "github.com/osrg/gobgp/v3/cmd/gobgp", version: "v3.37.0" },
} as const;

export type GoProgram = keyof typeof programs;

function directoryOf(name: GoProgram): string {
  const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  return join(cache, "metallb-go-programs", `${name}-${programs[name].version}`);
}

/** The path of the program, which must exist according to `missing`. */
export function goProgram(name: GoProgram): string {
  return join(directoryOf(name), basename(programs[name].source));
}

/** The reason why a test cannot run without these programs, or false, for `skip`. */
export function missing(...names: GoProgram[]): string | false {
  const absent = names.filter((name) => !existsSync(goProgram(name)));
  if (absent.length === 0) return false;
  return `no ${absent.join(", ")} here: \`node tools/go-programs.ts\` builds it, with Go`;
}

/** The path of the program, which is built first if it is missing. */
export function builtGoProgram(name: GoProgram): string {
  if (!existsSync(goProgram(name))) build(name);
  return goProgram(name);
}

function build(name: GoProgram): void {
  const { source, version } = programs[name];
  process.stderr.write(`building ${source}@${version}\n`);
  // Built in another directory and then moved, so that no process starts an incomplete program.
  const fresh = `${directoryOf(name)}.${process.pid}`;
  mkdirSync(fresh, { recursive: true });
  // Prometheus' service discovery for clouds is left out. It is most of the program, and no test needs it.
  execFileSync("go", ["install", "-tags", "remove_all_sd", `${source}@${version}`], {
    cwd: "/",
    env: { ...process.env, CGO_ENABLED: "0", GOFLAGS: "-buildvcs=false", GOBIN: fresh },
    stdio: ["ignore", "inherit", "inherit"],
  });
  rmSync(directoryOf(name), { recursive: true, force: true });
  renameSync(fresh, directoryOf(name));
}

/** The directory with the files of a module; default: the MetalLB release with which manifests and chart are compared. */
export function moduleSources(module = "go.universe.tf/metallb@v0.16.1"): string {
  const words = ["mod", "download", "-json", module];
  return JSON.parse(execFileSync("go", words, { cwd: "/", encoding: "utf8" })).Dir;
}

if (import.meta.main) {
  for (const name of Object.keys(programs) as GoProgram[]) {
    process.stdout.write(`${builtGoProgram(name)}\n`);
  }
}

/**
 * Builds Kubernetes' own programs, etcd and containerd out of the Go module proxy, without git or a registry.
 *
 * `go install k8s.io/kubernetes/...@v` cannot work: its go.mod points each staging library
 * (k8s.io/api, k8s.io/client-go, ...) at a directory that the published module does not contain. The same
 * libraries are published as modules of their own: v1.X.Y of Kubernetes is v0.X.Y of each of them. So a
 * small stand-in module repeats Kubernetes' requirements and redirects each library to that version.
 */
import { execFile, spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  buildTags,
  containerdVersion,
  kubernetesVersion,
  programsOf,
  stampPrefix,
  type Component,
} from "./versions.ts";

const run = promisify(execFile);

const goEnvironment = {
  ...process.env,
  CGO_ENABLED: "0",
  GOWORK: "off",
  GOFLAGS: "-buildvcs=false",
};

/** The version of the installed Go with its architecture ("go1.26.8 amd64"); undefined without Go. */
export async function goVersion(): Promise<string | undefined> {
  try {
    const { stdout } = await run("go", ["env", "GOVERSION", "GOARCH"]);
    return stdout.trim().split("\n").join(" ");
  } catch {
    return undefined;
  }
}

/** Builds each component into `dir` and writes its stamp. The progress is printed on standard error. */
export async function buildComponents(components: Component[], dir: string): Promise<void> {
  mkdirSync(dir, { recursive: true });
  const version = await goVersion();
  if (version === undefined) throw new Error("Go is not installed: no Kubernetes can be built");
  const kubernetes = await prepareKubernetesModule(join(dir, ".build"));
  for (const component of components) {
    process.stderr.write(`realkube: building ${component} (minutes when Go's cache is cold)\n`);
    for (const program of programsOf(component)) {
      const fresh = join(dir, `${program}.${process.pid}.new`);
      if (component === "etcd") await buildEtcd(join(dir, ".build"), kubernetes, fresh);
      else if (component === "containerd")
        await buildContainerd(join(dir, ".build"), program, fresh);
      else await buildKubernetes(component, kubernetes, fresh);
      renameSync(fresh, join(dir, program));
    }
    writeFileSync(join(dir, `.${component}.stamp`), `${stampPrefix(component)}${version}\n`);
  }
}

/** Writes the stand-in module, and returns its directory. */
async function prepareKubernetesModule(work: string): Promise<string> {
  const directory = join(work, `kube-${kubernetesVersion}`);
  if (existsSync(join(directory, ".ready"))) return directory;
  mkdirSync(directory, { recursive: true });
  const moduleFile = join(directory, "go.mod");
  writeFileSync(moduleFile, "module x\n");
  const module = `k8s.io/kubernetes@${kubernetesVersion}`;
  const { stdout } = await run("go", ["mod", "download", "-json", module], {
    cwd: directory,
    env: goEnvironment,
  });
  const { GoMod: original } = JSON.parse(stdout) as { GoMod: string };
  writeFileSync(moduleFile, standInModule(readFileSync(original, "utf8")));
  writeFileSync(join(directory, ".ready"), "");
  return directory;
}

/** Converts Kubernetes' own go.mod to that of a module that uses the published libraries. */
export function standInModule(original: string): string {
  const staging = kubernetesVersion.replace(/^v1\./, "v0.");
  const redirected = original
    .replace(/^module .*/m, "module realkube")
    .replace(/^(\s+k8s\.io\/[\w.-]+) v0\.0\.0(?=\s|$)/gm, `$1 ${staging}`)
    .replace(/=> \.\/staging\/src\/(k8s\.io\/[\w.-]+)/g, `=> $1 ${staging}`);
  return `${redirected}\nrequire k8s.io/kubernetes ${kubernetesVersion}\n`;
}

/** The sources of components that are not among Kubernetes' commands. */
const packages: Partial<Record<Component, string>> = {
  agnhost: "k8s.io/kubernetes/test/images/agnhost",
  "e2e.test": "k8s.io/kubernetes/test/e2e",
  ginkgo: "github.com/onsi/ginkgo/v2/ginkgo",
};

async function buildKubernetes(
  component: Component,
  directory: string,
  out: string,
): Promise<void> {
  const [major, minor] = kubernetesVersion.slice(1).split(".");
  const flags = ["-s", "-w"];
  for (const place of ["k8s.io/component-base/version", "k8s.io/client-go/pkg/version"]) {
    const facts = {
      gitVersion: kubernetesVersion,
      gitMajor: major,
      gitMinor: minor,
      gitTreeState: "clean",
      gitCommit: "moduleproxy",
      buildDate: "1970-01-01T00:00:00Z", // constant, so that the build cache stays warm
    };
    for (const [name, value] of Object.entries(facts)) flags.push(`-X ${place}.${name}=${value}`);
  }
  const options = ["-mod=mod", "-trimpath", "-tags", buildTags, "-ldflags", flags.join(" ")];
  const source = packages[component] ?? `k8s.io/kubernetes/cmd/${component}`;
  // The test suite has no main function. It is built like `go test` does.
  const command = component === "e2e.test" ? ["test", "-c"] : ["build"];
  await go(directory, [...command, ...options, "-o", out, source]);
}

/** All of etcd's modules are published with the same version, which is that of the client that Kubernetes requires. */
async function buildEtcd(work: string, kubernetes: string, out: string): Promise<void> {
  const requirements = readFileSync(join(kubernetes, "go.mod"), "utf8");
  const version = /go\.etcd\.io\/etcd\/client\/v3 (v[\d.]+)/.exec(requirements)?.[1];
  if (version === undefined) throw new Error("Kubernetes' go.mod names no etcd client version");
  const directory = join(work, `etcd-${version}`);
  mkdirSync(directory, { recursive: true });
  const server = "go.etcd.io/etcd/server/v3";
  if (!existsSync(join(directory, "go.mod"))) {
    const text = `module realkube-etcd\n\ngo 1.24.0\n\nrequire ${server} ${version}\n`;
    writeFileSync(join(directory, "go.mod"), text);
  }
  await go(directory, ["build", "-mod=mod", "-trimpath", "-ldflags", "-s -w", "-o", out, server]);
}

/** Without the snapshotters for file systems that need C libraries. */
async function buildContainerd(work: string, program: string, out: string): Promise<void> {
  const name = "github.com/containerd/containerd/v2";
  const directory = join(work, `containerd-${containerdVersion}`);
  mkdirSync(directory, { recursive: true });
  if (!existsSync(join(directory, "go.mod"))) {
    const text = `module realkube-containerd\n\ngo 1.26.0\n\nrequire ${name} ${containerdVersion}\n`;
    writeFileSync(join(directory, "go.mod"), text);
  }
  const flags = `-s -w -X ${name}/version.Version=${containerdVersion}`;
  const options = ["-mod=mod", "-trimpath", "-tags", "no_btrfs no_devmapper no_zfs"];
  await go(directory, [
    "build",
    ...options,
    "-ldflags",
    flags,
    "-o",
    out,
    `${name}/cmd/${program}`,
  ]);
}

async function go(directory: string, args: string[]): Promise<void> {
  const child = spawn("go", args, {
    cwd: directory,
    env: goEnvironment,
    stdio: ["ignore", "inherit", "inherit"],
  });
  const status = await new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("exit", resolve);
  });
  if (status !== 0) throw new Error(`go ${args[0]} ${args.at(-1)} ended with status ${status}`);
}

/** Row `files`: how `migrate` grows with its input, and what files of other programs cost `lint`, `plan` and `migrate`. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { foreignFiles, migrationShapes } from "./rigs/made-up-files.ts";
import { printRow } from "./rigs/numbers.ts";

const bundle = join(import.meta.dirname, "../dist/metallb.mjs");
const reportUsage =
  'data:text/javascript,import{writeSync}from"node:fs";process.on("exit",()=>writeSync(3,JSON.stringify(process.resourceUsage())))';

/** `migrate` or `foreign` runs one half, and `--only TEXT` the inputs with that text in their name. */
export function run(args: string[]): Promise<void> {
  const options = { only: { type: "string", default: "" } } as const;
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const chosen = (half: string, inputs: object): string[] =>
    Object.keys(inputs).filter(
      (name) => (positionals[0] ?? half) === half && name.includes(values.only),
    );
  for (const shape of chosen("migrate", migrationShapes)) growth(shape);
  for (const input of chosen("foreign", foreignFiles)) beside(input);
  return Promise.resolve();
}

interface Cost {
  readonly cpuS: number;
  readonly megabytes: number;
  readonly stdout: string;
}

/** Runs the command line in a directory with these files. */
function costOf(files: Readonly<Record<string, string>>, commands: readonly string[]): Cost[] {
  const cwd = mkdtempSync(join(tmpdir(), "metallb-files-"));
  try {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    return commands.map((command) => {
      const words = ["--import", reportUsage, bundle, ...command.split(" ")];
      const { status, stdout, stderr, output } = spawnSync(process.execPath, words, {
        cwd,
        encoding: "utf8",
        stdio: ["ignore", "pipe", "pipe", "pipe"],
        maxBuffer: 2 ** 28,
        timeout: 120_000,
      });
      if (status !== 0)
        throw new Error(`${command}: status ${status}: ${(stderr + stdout).slice(0, 1000)}`);
      const usage = JSON.parse(output[3] ?? "") as NodeJS.ResourceUsage;
      const cpuS = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
      return { cpuS, megabytes: (usage.maxRSS * 1024) / 1e6, stdout };
    });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const documents = (objects: readonly object[]): string =>
  objects.map((object) => `---\n${JSON.stringify(object)}\n`).join("");
const rounded = (value: number): number => Number(value.toFixed(2));

/** `plan` gets the same Services, and what `migrate` has written. */
function growth(shape: string): void {
  const flags: Readonly<Record<string, string>> = {
    servicelb: " --from servicelb --addresses 10.50.0.0/15",
    metallb: " --against in.yaml",
  };
  const migrate = `migrate in.yaml -o out.yaml${flags[shape.split(" ")[0]!] ?? ""}`;
  const [small] = costOf({ "in.yaml": documents(migrationShapes[shape]!(200)) }, [migrate]);
  const objects = migrationShapes[shape]!(2000);
  const services = documents(objects.filter((object) => "status" in object));
  const files = { "in.yaml": documents(objects), "services.yaml": services };
  const [large, plan] = costOf(files, [migrate, "plan -f services.yaml -f out.yaml"]);
  printRow({
    experiment: "migrate",
    shape,
    cpuSFor200: rounded(small!.cpuS),
    cpuSFor2000: rounded(large!.cpuS),
    growth: rounded(large!.cpuS / small!.cpuS),
    planCpuSFor2000: rounded(plan!.cpuS),
  });
}

function beside(input: string): void {
  const commands = ["lint .", "plan -f .", "migrate ."];
  const [policy, pool, service] = migrationShapes["cilium a block each"]!(1) as [
    object,
    object,
    object,
  ];
  const own = { "cilium.yaml": documents([policy, pool]), "service.yaml": documents([service]) };
  const metallb = { ...own, "pools.yaml": costOf(own, ["migrate ."])[0]!.stdout };
  const alone = costOf(metallb, commands);
  const foreign = foreignFiles[input]!(20e6, service);
  const files = { ...metallb, ...foreign, ...(input.includes("List") && { "service.yaml": "" }) };
  for (const [at, cost] of costOf(files, commands).entries()) {
    const [verb = ""] = commands[at]!.split(" ");
    if (verb !== "lint" && !cost.stdout.includes("web-0"))
      throw new Error(`${verb} missed the Service`);
    printRow({
      experiment: "foreign",
      input,
      verb,
      moreCpuS: rounded(cost.cpuS - alone[at]!.cpuS),
      moreMegabytes: Math.round(cost.megabytes - alone[at]!.megabytes),
    });
  }
}

/** The programs that a benchmark compares: metallb-ts, and real MetalLB, which is built through Go's module proxy. */
import { join } from "node:path";
import {
  metallbReference,
  type ProgramName,
  type ReferenceVersion,
} from "../../tools/metallb-reference.ts";
import { image } from "./image.ts";
import { listFlag } from "./numbers.ts";

export type { ProgramName } from "../../tools/metallb-reference.ts";

export interface Contender {
  who: string;
  /** Whether it is configured by the ConfigMap of v0.9.5, or by custom resources. */
  generation: "configmap" | "resources";
  command: (program: ProgramName) => string[];
}

const root = join(import.meta.dirname, "../..");

/**
 * The contenders with these names, metallb-ts first. Without a list they are metallb-ts and the current MetalLB. Only
 * the needed programs are built. One that is missing on this machine and cannot be built is left out, with a message.
 */
export function contenders(
  args: string[],
  otherwise = "ours,metallb-0.16.1",
  programs: readonly ProgramName[] = ["controller", "speaker"],
): Contender[] {
  const wanted = listFlag(args, "who", otherwise);
  const { node = [process.execPath], app = root } = image() ?? {};
  const command = (program: ProgramName, checkout = app): string[] => [
    ...node,
    "--disable-warning=ExperimentalWarning",
    join(checkout, "dist/metallb.mjs"),
    program,
  ];
  const answering = (way: string): Contender => ({
    who: `ours-${way}`,
    generation: "resources",
    command: (program) => [...command(program), `--layer2-responder=${way}`],
  });
  const makers: Record<string, () => Contender | undefined> = {
    ours: () => ({ who: "ours", generation: "resources", command }),
    "ours-kernel": () => answering("kernel"),
    "ours-packet": () => answering("packet"),
    "ours-configmap": () => ({ who: "ours-configmap", generation: "configmap", command }),
    "bare-node": () => ({
      who: "bare-node",
      generation: "resources",
      command: () => [...node, join(import.meta.dirname, "bare-program.cjs")],
    }),
    "metallb-0.9.6": () => reference("v0.9.6", programs),
    "metallb-0.16.1": () => reference("v0.16.1", programs),
  };
  // `at:DIRECTORY` is metallb-ts of another checkout, after `npm run build` there.
  for (const who of wanted.filter((contender) => contender.startsWith("at:"))) {
    makers[who] = () => ({
      who,
      generation: "resources",
      command: (program) => command(program, who.slice(3)),
    });
  }
  const unknown = wanted.find((who) => !Object.hasOwn(makers, who));
  if (unknown !== undefined) {
    throw new Error(`--who: unknown "${unknown}"; one or more of ${Object.keys(makers).join(",")}`);
  }
  return wanted.map((who) => makers[who]?.()).filter((found) => found !== undefined);
}

function reference(
  version: ReferenceVersion,
  programs: readonly ProgramName[],
): Contender | undefined {
  const who = `metallb-${version.slice(1)}`;
  try {
    for (const program of programs) metallbReference(version, program);
    const command = (program: ProgramName): string[] => [metallbReference(version, program)];
    return { who, generation: version === "v0.9.6" ? "configmap" : "resources", command };
  } catch (error) {
    process.stderr.write(`bench: without ${who}: ${(error as Error).message.split("\n")[0]}\n`);
    return undefined;
  }
}

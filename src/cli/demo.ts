/** `metallb demo`: the tutorial in a lab on this machine. */
import { verbProgram } from "./terminal/verb-program.ts";

const verb = {
  synopsis: "demo [flags]",
  examples: ["demo", "demo --keep"],
  about: `Runs MetalLB's tutorial on this machine: builds a LAN of network namespaces with a cluster, checks every
step, and removes everything.
Exit status 0: every step was checked; 1: one was not; 2: the command line is wrong; 130: interrupted.`,
  flags: {
    keep: { type: "boolean", help: "keep the lab running at the end" },
    shell: {
      type: "string",
      value: "PLACE",
      help: "open a shell in a kept lab; PLACE is lan (the default), client or a node",
    },
    ui: { type: "boolean", help: "print the URL of metallb ui for a kept lab" },
    down: { type: "boolean", help: "remove a kept lab" },
    screenshot: {
      type: "string",
      value: "FILE",
      help: "file for the screenshot of the browser; default: in the directory for temporary files",
    },
  },
  insteadOfWords: "the demo takes flags only",
  normalize: (argv: readonly string[]) => argv.map(withPlace),
} as const;

export const runDemo = verbProgram(verb, async ({ flags, env }) =>
  (await import("../../sandbox/lab/index.ts")).runDemo(flags, env),
);

/** The value is optional. The next word is the value unless it is a flag. */
function withPlace(word: string, at: number, { [at + 1]: next = "-" }: readonly string[]): string {
  return word === "--shell" && next.startsWith("-") ? "--shell=lan" : word;
}

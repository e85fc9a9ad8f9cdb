/** The start of both programs: command line, log level, first log line, and errors that end them. */

import { buildInfo } from "./build-stamp.ts";
import type { FlagResult, FlagSpecs, FlagValues } from "./go-flags.ts";
import { createLogger, logLevels, type Logger } from "./logger.ts";
import { modernOnly } from "./modern-flags.ts";
import {
  standardStreams,
  StoppedAtStart,
  unreadOutputBytes,
  type ProgramOutput,
} from "./process.ts";
import { traceSources } from "./source-lines.ts";
import { setTestHolds } from "./test-holds.ts";

/**
 * The MetalLB release whose flags, exit codes, log lines and pages the program has: v0.9.5, whose manifests contain
 * `--config`, or v0.16.
 */
export type ProcessInterface = "legacy" | "modern";

export interface ProgramStart<Specs extends FlagSpecs> {
  readonly name: "controller" | "speaker";
  readonly parsed: FlagResult<Specs>;
  /** The given flags that have no effect in the interface of v0.9.5. */
  readonly withoutEffect: Readonly<Record<string, unknown>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly output?: ProgramOutput;
  /** Runs until the program ends. An error means that it could not start. */
  readonly run: (
    flags: FlagValues<Specs>,
    logger: Logger,
    processInterface: ProcessInterface,
  ) => Promise<number>;
}

/**
 * The exit status: 2 for a wrong command line, 1 if the program cannot start, else the result of `run` (LC-40, FL-2).
 */
export async function startProgram<Specs extends FlagSpecs>(
  start: ProgramStart<Specs>,
): Promise<number> {
  const { name, parsed, output = standardStreams } = start;
  traceSources();
  if (!parsed.ok) {
    (parsed.exitCode === 0 ? output.out : output.err)(parsed.text);
    return parsed.exitCode;
  }
  const wanted = parsed.values["log-level"];
  const level = logLevels.find((known) => known === wanted);
  if (level === undefined) {
    output.out(`--log-level=${wanted}: it must be one of ${logLevels.join(", ")}\n`);
    return 1;
  }
  const processInterface = parsed.given.has("config") ? "legacy" : "modern";
  const logger = createLogger({
    form: processInterface,
    level,
    write: output.out,
    unreadBytes: unreadOutputBytes,
  });
  sayHello(start, logger);
  const idle = processInterface === "legacy" ? modernOnly(parsed.given, start.withoutEffect) : [];
  if (idle.length > 0) {
    const msg = "these flags are accepted, but have no effect beside --config";
    logger.info({ op: "startup", flags: idle, msg });
  }
  try {
    const testHolds = start.env["METALLB_TEST_HOLDS"];
    if (testHolds) setTestHolds(testHolds, logger);
    return await start.run(parsed.values, logger, processInterface);
  } catch (error) {
    if (error instanceof StoppedAtStart) {
      logger.info({ op: "shutdown", msg: error.message });
      return 0;
    }
    logger.error({ op: "startup", error, msg: `the ${name} cannot start` });
    return 1;
  }
}

/** FL-3: the first line shows the build. */
function sayHello<Specs extends FlagSpecs>(
  { name, env }: ProgramStart<Specs>,
  logger: Logger,
): void {
  const { version, commit, branch } = buildInfo;
  const msg = `MetalLB ${name} starting version ${version} (commit ${commit}, branch ${branch})`;
  logger.info({ ...buildInfo, msg });
  if (env["METALLB_BGP_TYPE"] === "frr") {
    const advice = "METALLB_BGP_TYPE=frr is deprecated: use frr-k8s or native";
    logger.warn({ op: "startup", msg: advice });
  }
}

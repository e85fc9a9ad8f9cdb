/** Writes logs with one JSON object in each line, in the format of the MetalLB release that the program runs as. */

import { basename } from "node:path";
import * as util from "node:util";
import { shortenedTo } from "../../model/kube/index.ts";
import { timestamp } from "./clock.ts";
import { standardStreams } from "./process.ts";
import { sourceLine } from "./source-lines.ts";

export type LogFields = Readonly<Record<string, unknown>>;

export interface Logger {
  debug(fields: LogFields): void;
  info(fields: LogFields): void;
  warn(fields: LogFields): void;
  error(fields: LogFields): void;
  /** A logger that adds `fields` to each line. */
  with(fields: LogFields): Logger;
}

export const logLevels = ["all", "debug", "info", "warn", "error", "none"] as const;
export type LogLevel = (typeof logLevels)[number];
type LineLevel = "debug" | "info" | "warn" | "error";

export interface LoggerOptions {
  /**
   * `legacy`: the keys ts and caller, then those of the line, without a level (LC-44). `modern`: a level, and sorted
   * keys (LOG-1).
   */
  readonly form: "legacy" | "modern";
  /** Lines below this level are dropped; default `all`. */
  readonly level?: LogLevel;
  /** Takes a complete line with its line end; default: standard output. */
  readonly write?: (line: string) => void;
  /** How much of what was written still waits for its reader. Above a limit lines are dropped and counted (LOG-20). */
  readonly unreadBytes?: () => number;
}

/** Values under these keys are never logged. */
const secretKeys = new Set(["password", "secretkey", "secretKey", "token"]);
const retracted = "<retracted>";
/** Texts of users may have 200,000 letters. No text of the programs is longer than this limit. */
const longestText = 10_000;
/** Some 15,000 lines: more than a pass over thousands of Services writes ahead of a slow reader. */
const maxUnreadBytes = 4 * 1024 * 1024;

/** A logger. `caller` in each line has the file and line of the call. */
export function createLogger(options: LoggerOptions): Logger {
  const write = options.write ?? standardStreams.out;
  const lowest = logLevels.indexOf(options.level ?? "all");
  let dropped = 0;
  const withFields = (common: LogFields): Logger => {
    const emit = (level: LineLevel, fields: LogFields): void => {
      if (logLevels.indexOf(level) < lowest) return;
      // After a gap half of the room must be free, so that a slow reader gets more than notes about gaps.
      if ((options.unreadBytes?.() ?? 0) > maxUnreadBytes / (dropped > 0 ? 2 : 1)) {
        dropped++;
        return;
      }
      if (dropped > 0) {
        const msg = "lines of this log were dropped, because nobody read it";
        write(`${formatLine(options.form, "warn", { op: "log", dropped, msg })}\n`);
        dropped = 0;
      }
      write(`${formatLine(options.form, level, { ...common, ...fields })}\n`);
    };
    return {
      debug: (fields) => emit("debug", fields),
      info: (fields) => emit("info", fields),
      warn: (fields) => emit("warn", fields),
      error: (fields) => emit("error", fields),
      with: (fields) => withFields({ ...common, ...fields }),
    };
  };
  return withFields({});
}

/** A logger without output, for tests and tools. */
export const silentLogger: Logger = createLogger({ form: "legacy", level: "none" });

function formatLine(form: "legacy" | "modern", level: LineLevel, fields: LogFields): string {
  const head = { ts: timestamp(), caller: callerOf() };
  if (form === "legacy") return lineOf({ ...head, ...fields });
  const seconds = head.ts.replace(/\.\d+Z$/, "Z");
  const line = Object.entries({ level, ...head, ts: seconds, ...fields });
  return lineOf(Object.fromEntries(line.sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** JSON allows some characters that control a terminal. Escaped, they are the same text for programs. */
function lineOf(fields: LogFields): string {
  return JSON.stringify(fields, replacer).replace(
    /[\u007f-\u009f\u2028\u2029\p{Cf}]/gu,
    (character) =>
      Array.from({ length: character.length }, (_, at) => {
        return `\\u${character.charCodeAt(at).toString(16).padStart(4, "0")}`;
      }).join(""),
  );
}

/**
 * `file:line` of the frame below callerOf, formatLine, emit and the method. In a bundle all of them may be in one file.
 * Older versions of Node 22 do not have this function and must still load the file, so it is not imported by name.
 */
function callerOf(): string {
  const site = util.getCallSites(5)[4];
  if (site === undefined) return "unknown";
  const { file, line } = sourceLine(site);
  return `${basename(file)}:${line}`;
}

function replacer(key: string, value: unknown): unknown {
  if (secretKeys.has(key)) return retracted;
  if (typeof value === "string") return shortenedTo(longestText, value);
  if (typeof value === "bigint") return value.toString();
  if (value instanceof Error) return shortenedTo(longestText, value.message);
  return value;
}

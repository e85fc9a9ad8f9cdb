/** This process: its flags, clocks, log, signals and start. */
export {
  atMostEvery,
  monotonicMs,
  NamedTimers,
  restartNumber,
  timestamp,
  timestampMs,
  timestampOfSecond,
  monotonicNs,
  within,
} from "./clock.ts";
export {
  boundedChunks,
  collectBounded,
  heapBytes,
  type InputLimit,
  InputLimitError,
  inputLimits,
  moreMemory,
  readBounded,
  withinMemory,
} from "./bounded-input.ts";
export { isBundled } from "./compiled-code.ts";
export { parseGoFlags, type FlagResult, type FlagSpecs, type FlagValues } from "./go-flags.ts";
export { createLogger, silentLogger, type Logger } from "./logger.ts";
export { modernFlags, modernOnly, parseTlsFlags, switchFlag, textFlag } from "./modern-flags.ts";
export { readCredentialIfThere, readIfThere, readNumberIfThere } from "./optional-file.ts";
export { standardStreams, StoppedAtStart, stopSignal, type ProgramOutput } from "./process.ts";
export { isOwnSendError } from "./send-error.ts";
export { SharedTimer } from "./shared-timers.ts";
export { traceSources } from "./source-lines.ts";
export { startProgram, type ProcessInterface } from "./start-program.ts";
export { holds } from "./test-holds.ts";
export { textOfBytes } from "./text-of-bytes.ts";
export { homeDirectory, programCall } from "./workstation.ts";

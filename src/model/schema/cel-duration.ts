/** Durations in CEL: `duration("1m30s")` is a number of nanoseconds, which functions convert to other units. */
import type { Json } from "../../base/index.ts";

const nanoseconds: Record<string, number> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};

const part = "(\\d+(?:\\.\\d*)?|\\.\\d+)(ns|us|µs|ms|s|m|h)";
const whole = new RegExp(`^[-+]?(${part})+$`);

const noDuration = "type conversion error from 'string' to 'google.protobuf.Duration'";

/** Throws if the text is no duration in Go's notation. */
export function parseCelDuration(text: string): number {
  if (/^[-+]?0$/.test(text)) return 0;
  if (!whole.test(text)) throw new Error(noDuration);
  let total = 0;
  for (const [, count, unit = ""] of text.matchAll(new RegExp(part, "g"))) {
    total += Number(count) * nanoseconds[unit]!;
  }
  return text.startsWith("-") ? -total : total;
}

/** Functions by name. Each returns the number of whole units in a duration. */
export const durationFunctions: Record<string, (duration: Json) => Json> = {
  getHours: inWhole("h"),
  getMinutes: inWhole("m"),
  getSeconds: inWhole("s"),
  getMilliseconds: inWhole("ms"),
};

function inWhole(unit: string): (duration: Json) => Json {
  return (duration) => {
    if (typeof duration !== "number") throw new Error("no such overload: it is no duration");
    return Math.trunc(duration / nanoseconds[unit]!);
  };
}

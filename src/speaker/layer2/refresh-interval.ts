/** Reads `--gratuitous-arp-interval` (L2-244). */
import { parseDuration } from "../../base/index.ts";

/** A longer timer of Node would fire at once. */
const maxMs = 2 ** 31 - 1;

/** MetalLB takes whole seconds, and its operator a duration. 0: off. Undefined: the text is neither, or is less than a second. */
export function refreshIntervalMs(text: string): number | undefined {
  const nanoseconds = parseDuration(/^\d+$/.test(text) ? `${text}s` : text);
  if (nanoseconds === undefined) return undefined;
  const ms = Number(nanoseconds / 1_000_000n);
  return nanoseconds === 0n || ms >= 1000 ? Math.min(ms, maxMs) : undefined;
}

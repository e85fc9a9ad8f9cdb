/** The AS numbers that go with `--bgp-peer`. */
import { quoted } from "../../model/kube/index.ts";
import type { CliValues } from "./command-line.ts";
import { UsageError } from "./verb-program.ts";

export const asnFlags = {
  "peer-asn": { type: "string", value: "NUMBER", help: "AS number of the router" },
  "my-asn": { type: "string", value: "NUMBER", help: "AS number of the nodes" },
} as const;

export function asnOf(flags: CliValues<typeof asnFlags>, name: keyof typeof asnFlags): number {
  const text = flags[name];
  if (text === undefined) throw new UsageError(`--bgp-peer needs --${name} NUMBER`);
  if (/^[1-9]\d*$/.test(text) && Number(text) < 2 ** 32) return Number(text);
  throw new UsageError(`--${name} ${quoted(text)}: give a number from 1 to 4294967295`);
}

/** The speaker's command line: the flags of its core and of all features (LC-40, LC-41, INS-3). */
import {
  type FlagResult,
  type FlagSpecs,
  type FlagValues,
  parseGoFlags,
  parseTlsFlags,
} from "../../platform/process/index.ts";
import type { AnyFeature, SpeakerEnvironment } from "./feature.ts";
import { coreFlags, modernCoreFlags } from "./flags.ts";

export interface FeatureFlags {
  readonly flags?: FlagSpecs;
}

type FlagsOf<Features> = Features extends readonly [infer First extends FeatureFlags, ...infer Rest]
  ? NonNullable<First["flags"]> & FlagsOf<Rest>
  : typeof coreFlags;

export interface SpeakerCommandLine<Flags extends FlagSpecs> {
  readonly flags: Flags;
  /** Those that have no effect beside `--config`. */
  readonly modernFlags: FlagSpecs;
  /** Environment variables replace absent flags (FL-1). */
  readonly parse: (argv: readonly string[], env: SpeakerEnvironment) => FlagResult<Flags>;
  /** The first value with which the speaker must not start, as a sentence (FL-2: exit 1). */
  readonly check: (flags: FlagValues<Flags>, env: SpeakerEnvironment) => string | undefined;
}

const modernPort = 9120;

export function speakerCommandLine<Features extends readonly FeatureFlags[]>(
  list: Features,
): SpeakerCommandLine<FlagsOf<Features>> {
  const features = list as readonly FeatureFlags[] as readonly AnyFeature[];
  const flags = Object.assign({}, coreFlags, ...features.map((feature) => feature.flags));
  const commandLine: SpeakerCommandLine<typeof coreFlags> = {
    flags,
    modernFlags: Object.assign(
      {},
      modernCoreFlags,
      ...features.map((feature) => feature.modernFlags),
    ),
    parse: (argv, env) => {
      const parsed = parseGoFlags<typeof coreFlags>("speaker", flags, argv, env);
      // Without --config the process has the interface of v0.16 (INS-36), including the port of its metrics.
      const isModern = parsed.ok && !parsed.given.has("config") && !parsed.given.has("port");
      return isModern ? { ...parsed, values: { ...parsed.values, port: modernPort } } : parsed;
    },
    check: (values, env) => {
      if (values["node-name"] === "") {
        return "the node's name is unknown: set METALLB_NODE_NAME (from spec.nodeName) or --node-name";
      }
      const tls = parseTlsFlags(values);
      const errors = features.map((feature) => feature.checkFlags?.(values as never, env));
      return errors.find(Boolean) ?? (tls.ok ? undefined : tls.error);
    },
  };
  return commandLine as unknown as SpeakerCommandLine<FlagsOf<Features>>;
}

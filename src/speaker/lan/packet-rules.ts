/** All effects of a feature whose tables are a function of the cluster: it follows, gathers, writes, retries and removes. */
import type { AnnounceableService } from "../../announce/announcing/index.ts";
import type { KnownSlice } from "../../announce/election/index.ts";
import type { TableName, WantedTable } from "../../protocols/netfilter/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import { AnnotatedServices } from "../core/service-changes.ts";
import type { SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import { clusterServices, tableName } from "../core/speaker-view.ts";
import { FamilyTables } from "./family-tables.ts";
import { GatheredWork } from "./gathered-work.ts";

interface PacketRulesOptions {
  /** The tables are named `metallb-ts-` and this. */
  readonly purpose: string;
  /** The Services with one of these are followed, with their endpoints. */
  readonly annotations?: readonly string[];
  /** Whether the tables depend on this change too. It sees every change. */
  readonly concerns?: (change: SpeakerChange) => boolean;
  /** Undefined: the family needs none. Unless `isAnew`, it may edit its last table and return that. */
  readonly table: (
    name: TableName,
    services: readonly (AnnounceableService & { readonly slices: readonly KnownSlice[] })[],
    isAnew: boolean,
  ) => WantedTable | undefined;
  /** After each write: why the kernel refuses a table, if it does. */
  readonly onWritten: (problem: ProblemWithFix | undefined) => void;
}

/** A takeover announces many Services at once, and no client of theirs waits for these rules. */
const gatherMs = 200;

export function keepPacketRules(
  { cluster, flags }: Pick<SpeakerContext, "cluster" | "flags">,
  options: PacketRulesOptions,
): Required<SpeakerObserver> {
  const name = tableName(options.purpose, clusterServices(flags["lb-class"], cluster));
  const annotated = new AnnotatedServices(options.annotations ?? []);
  const services = (): Parameters<PacketRulesOptions["table"]>[1] =>
    annotated.keys.flatMap((key) => {
      const service = cluster.announceable(key);
      return service ? { ...service, slices: cluster.endpoints.slicesOf(key) } : [];
    });
  const tables: FamilyTables = new FamilyTables({
    name,
    wanted: (family, isAnew) => options.table({ family, name }, services(), isAnew),
    onWritten: () => options.onWritten(tables.failureOf(4) ?? tables.failureOf(6)),
  });
  const writing = new GatheredWork(gatherMs, () => tables.write());
  return {
    on(change) {
      const answers = [annotated.take(change), options.concerns?.(change)];
      if (answers.includes(true) || change.kind === "config-changed") writing.request();
    },
    close() {
      writing.cancel();
      tables.close("remove");
    },
  };
}

/** Reads the stored history, and adds what the events of the last hour say and the controller has not written yet. */
import {
  historyEntries,
  type HistoryEntry,
  historyName,
  mergeHistory,
} from "../../model/history/index.ts";
import { type KubeEvent, resourceOf } from "../../model/kube/index.ts";
import { historyEventSelector, readStoredHistory } from "../../platform/history/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { timestampMs } from "../../platform/process/index.ts";

export interface ReadHistory {
  /** Oldest first. */
  readonly entries: readonly HistoryEntry[];
  /** What is missing, and why. */
  readonly gaps: readonly string[];
}

const events = resourceOf("Event");

/** Throws `KubeApiError` if neither can be read. */
export async function readHistory(client: KubeClient, namespace: string): Promise<ReadHistory> {
  const [stored, recent] = await Promise.all(
    [storedEntries(client, namespace), recentEntries(client)].map((read) => read.catch(ifRefused)),
  );
  if (stored instanceof KubeApiError && recent instanceof KubeApiError) throw stored;
  const parts = [
    orGap(stored!, "only the events of the last hour are shown"),
    orGap(recent!, "the last minutes may be missing"),
  ];
  const all = parts.flatMap(({ entries }) => entries);
  const entries = mergeHistory(all, Date.now(), Infinity);
  return { entries, gaps: parts.flatMap(({ gaps }) => gaps) };
}

function ifRefused(error: unknown): KubeApiError {
  if (error instanceof KubeApiError && hasStatus(error, 403)) return error;
  throw error;
}

function orGap(read: ReadHistory | KubeApiError, effect: string): ReadHistory {
  return read instanceof KubeApiError
    ? { entries: [], gaps: [`${effect}: ${read.message}`] }
    : read;
}

async function storedEntries(client: KubeClient, namespace: string): Promise<ReadHistory> {
  const { object, entries, fault } = await readStoredHistory(client, namespace);
  if (object !== undefined && fault === undefined) return { entries, gaps: [] };
  const why = {
    absent:
      "does not exist. The controller writes it some seconds after the first entry, if it has the permissions of our manifests",
    format: "has the format of a later release. Use the command line of that release",
    damaged: "is damaged. The controller replaces it with the next entry",
  }[fault ?? "absent"];
  const gap = `only the events of the last hour are shown, as the ConfigMap ${namespace}/${historyName} ${why}`;
  return { entries, gaps: [gap] };
}

async function recentEntries(client: KubeClient): Promise<ReadHistory> {
  const entries: HistoryEntry[] = [];
  for (const fieldSelector of ["source=metallb-controller", historyEventSelector])
    for await (const page of client.pages<KubeEvent>(events, { fieldSelector, limit: 500 }))
      entries.push(...page.flatMap((event) => historyEntries(event, timestampMs)));
  return { entries, gaps: [] };
}

/** Reads and writes the ConfigMap of the history (HIST-5). */
import { promisify } from "node:util";
import {
  entriesText,
  type HistoryEntry,
  historyFormat,
  historyName,
  parseEntries,
} from "../../model/history/index.ts";
import { type ConfigMap, resourceOf } from "../../model/kube/index.ts";
import { hasStatus, type KubeClient, type ResourceRef } from "../kube/index.ts";

export interface HistoryObject extends ConfigMap {
  binaryData?: Readonly<Record<string, string>>;
}

export interface StoredHistory {
  /** Undefined: there is none yet. */
  readonly object: HistoryObject | undefined;
  readonly entries: readonly HistoryEntry[];
  /** Why the object cannot be read. */
  readonly fault?: "format" | "damaged";
}

/** The events of speakers without the one for each announcement, which is no history. */
export const historyEventSelector = "source=metallb-speaker,reason!=nodeAssigned";

const key = "entries.jsonl.gz";
/** An object has at most 1 MiB. An ordinary history that is full has a tenth of this. */
const maxPackedBytes = 700_000;
const maxTextBytes = 16 * 1024 * 1024;

export function configMapsOf(namespace: string): ResourceRef {
  return resourceOf("ConfigMap", namespace);
}

/** Throws `KubeApiError`. */
export async function readStoredHistory(
  client: KubeClient,
  namespace: string,
): Promise<StoredHistory> {
  const object = await client
    .get<HistoryObject>(configMapsOf(namespace), historyName)
    .catch((error: unknown) => {
      if (hasStatus(error, 404)) return undefined;
      throw error;
    });
  return unpackHistory(object);
}

/** For a ConfigMap that a list or a watch has delivered. Never rejects. */
export async function unpackHistory(object: HistoryObject | undefined): Promise<StoredHistory> {
  if (object === undefined) return { object, entries: [] };
  const { format = historyFormat } = object.data ?? {};
  if (format !== historyFormat) return { object, entries: [], fault: "format" };
  const { gunzip } = await import("node:zlib");
  try {
    const packed = Buffer.from(object.binaryData?.[key] ?? "", "base64");
    const text = await promisify(gunzip)(packed, { maxOutputLength: maxTextBytes });
    return { object, entries: parseEntries(String(text)) };
  } catch {
    return { object, entries: [], fault: "damaged" };
  }
}

/** The fields of the object. Undefined: the entries do not fit. */
export async function packHistory(
  entries: readonly HistoryEntry[],
): Promise<Pick<HistoryObject, "data" | "binaryData"> | undefined> {
  const { gzip } = await import("node:zlib");
  const text = Buffer.from(entriesText(entries));
  const packed = text.length > maxTextBytes ? undefined : await promisify(gzip)(text);
  if (packed === undefined || packed.length > maxPackedBytes) return undefined;
  return { data: { format: historyFormat }, binaryData: { [key]: packed.toString("base64") } };
}

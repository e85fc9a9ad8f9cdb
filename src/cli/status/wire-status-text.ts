/** The results of a speaker's wire checks, as text for people. */
import { conflictText } from "../../inspect/doctor/index.ts";
import { textTable } from "../terminal/text-table.ts";
import type {
  AddressCheckStatus,
  WireConflict,
  WireResponse,
} from "../../model/speaker-api/index.ts";

/** Nobody reads thousands of lines; `-o json` has a thousand. */
const maxShown = 30;

/** Without the counts that are zero. */
export function countTexts(counts: Readonly<Record<string, number>>): string[] {
  return Object.entries(counts).flatMap(([word, count]) => (count > 0 ? `${word} ${count}` : []));
}

/** The number of addresses by result, as a short text. */
export function seenText(view: WireResponse): string {
  if ("off" in view) return `not looked at: ${view.off}`;
  const shown = countTexts(view.seen);
  const conflicts = view.conflicts.length + (view.setupConflicts?.length ?? 0);
  return [...shown, ...(conflicts > 0 ? [`conflicts ${conflicts}`] : [])].join(", ") || "-";
}

export function wireLines(self: string, view: WireResponse): string[] {
  if ("off" in view) return [`  on the wire: not looked at: ${view.off}`];
  const { seen, checks, askedByOthers, conflicts, setupConflicts = [] } = view;
  const shown = countTexts(seen).join(", ");
  const rows = [
    ...checks.map(rowOf),
    ...askedByOthers.map(({ ip, asker }) => [ip, self, `asked for by ${asker}`, ""]),
  ];
  const more = rows.length - maxShown;
  const table = rows.length === 0 ? [] : textTable([heading, ...rows.slice(0, maxShown)]);
  return [
    `  on the wire: ${shown === "" ? "this speaker asks for no address" : `seen of those it asks for: ${shown}`}`,
    ...table.map((line) => `  ${line}`),
    ...(more > 0 ? [`  and ${more} more; see -o json`] : []),
    ...conflicts.slice(0, maxShown).map(conflictLine),
    ...setupConflicts.slice(0, maxShown).map(({ message }) => `  conflict: ${message}`),
  ];
}

const heading = ["ADDRESS", "ANNOUNCED BY", "SEEN", "ANSWERED BY"];

function rowOf({ ip, owners, seen, why, answers, strangers }: AddressCheckStatus): string[] {
  const macs = new Set([...answers, ...strangers].map(({ mac }) => mac));
  const word = why === undefined ? seen : `${seen} (${why})`;
  return [ip, owners.join(", "), word, [...macs].join(", ")];
}

function conflictLine(conflict: WireConflict): string {
  const why = conflict.cause === undefined ? "" : `: ${conflict.cause}`;
  return `  conflict: ${conflictText(conflict)}${why}`;
}

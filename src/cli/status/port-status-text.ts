/** The results of a speaker's port checks, as text for people. */
import { textTable } from "../text-table.ts";

/** The part `ports` of the page `/status`. */
export interface PortStatusView {
  /** The number of ports by reason. */
  readonly counts: Readonly<Record<string, number>>;
  /** Ports with a problem come first. */
  readonly checks: readonly {
    readonly service: string;
    readonly port: string;
    readonly reached: string;
    readonly reason?: string;
    readonly message: string;
  }[];
  /** Ports without a certain result, with the reason if the last check failed. Absent in older speakers. */
  readonly undecided?: readonly { readonly service: string; readonly failure?: string }[];
}

const maxShown = 30;

/** The number of ports by reason; empty without any. */
export function portsText(view: PortStatusView | undefined): string {
  return Object.entries(view?.counts ?? {})
    .map(([reason, count]) => `${reason} ${count}`)
    .join(", ");
}

export function portLines(view: PortStatusView | undefined): string[] {
  if (view === undefined || view.checks.length === 0) return [];
  const rows = view.checks
    .slice(0, maxShown)
    .map(({ service, port, message }) => [service, port, message]);
  const more = view.checks.length - maxShown;
  return [
    "",
    `  ports that this speaker checks: ${portsText(view)}`,
    ...textTable([["SERVICE", "PORT", "RESULT"], ...rows]).map((line) => `  ${line}`),
    ...(more > 0 ? [`  and ${more} more; see -o json`] : []),
  ];
}

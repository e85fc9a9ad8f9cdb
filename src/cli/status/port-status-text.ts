/** The results of a speaker's port checks, as text for people. */
import { textTable } from "../terminal/text-table.ts";
import type { PortsStatus } from "../../model/speaker-api/index.ts";

const maxShown = 30;

/** The number of ports by reason; empty without any. */
export function portsText(view: PortsStatus | undefined): string {
  return Object.entries(view?.counts ?? {})
    .map(([reason, count]) => `${reason} ${count}`)
    .join(", ");
}

export function portLines(view: PortsStatus | undefined): string[] {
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

/** What `metallb evacuate` prints. */
import { listWithMore, counted } from "../../base/index.ts";
import type { OpenAddresses } from "./evacuation-connections.ts";
import type { CheckedAddress } from "./evacuation-routes.ts";
import { textTable } from "../terminal/text-table.ts";

/** `controlPlane`: the line about that address, if the node has its pod. */
export function previewText(
  name: string,
  addresses: readonly CheckedAddress[],
  controlPlane = "",
): string {
  if (addresses.length === 0)
    return `${name} announces no address${controlPlane && " of a Service"}.\n${controlPlane}`;
  const rows = addresses.map(({ service, address, protocol, to, reason, isUnconfirmed }) => {
    const where = to.length === 0 ? `nobody (${reason})` : to.join(", ");
    return [
      service,
      address,
      protocol,
      isUnconfirmed ? `${where} (not confirmed: check the router)` : where,
    ];
  });
  const heading = ["SERVICE", "ADDRESS", "PROTOCOL", "AFTERWARDS ANNOUNCED BY"];
  return `${textTable([heading, ...rows]).join("\n")}\n${controlPlane}`;
}

export function stuckText(name: string, count: number, isPreview: boolean): string {
  const what = counted(count, "address", "addresses");
  const unchanged = isPreview ? "" : " Nothing was changed.";
  return `metallb evacuate: no other node would announce ${what}.${unchanged}
fix: remove the reason above, mostly by letting pods start on other nodes first (kubectl drain ${name} --ignore-daemonsets --delete-emptydir-data), and run this again; or accept it with --force
`;
}

/** `left`: what has not moved yet, as sentences. */
export function notMovedText(name: string, left: readonly string[]): string {
  return `metallb evacuate: do not switch ${name} off yet. It is excluded, but:\n${listText(left)}fix: look at metallb status, and run this again\n`;
}

export function waitingText(name: string, open: OpenAddresses): string {
  return `All addresses have moved. Waiting for the end of ${countText(open)} through ${name}.\n`;
}

export function quietText(name: string, quiet: OpenAddresses): string {
  if (quiet.length === 0) return "";
  return `Not counted, as they have had no packet lately: these connections have ended, or are idle and break when ${name} is switched off.\n${listText(addressLines(quiet))}`;
}

function addressLines(counts: OpenAddresses): string[] {
  return counts
    .toSorted((a, b) => b.connections - a.connections)
    .map(
      ({ address, services, connections }) => `${services.join(", ")} (${address}): ${connections}`,
    );
}

export function closingText(name: string, open: OpenAddresses = []): string {
  const afterwards = `Afterwards: metallb restore ${name}\n`;
  if (open.length === 0)
    return `${name} announces nothing any more and may be switched off. ${afterwards}`;
  return `${name} announces nothing any more, but switching it off would break ${countText(open)}:\n${listText(addressLines(open))}To wait longer, run this again with --timeout. ${afterwards}`;
}

function countText(open: OpenAddresses): string {
  const count = open.reduce((sum, { connections }) => sum + connections, 0);
  return counted(count, "open connection");
}

function listText(lines: readonly string[]): string {
  return listWithMore(lines, 10)
    .map((line) => `  ${line}\n`)
    .join("");
}

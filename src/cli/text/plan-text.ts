/** The plan as text for people: a table, then sentences for details. */
import { addressFaultText } from "../../announce/announcing/index.ts";
import { counted } from "../../base/index.ts";
import { isError } from "../../model/config/index.ts";
import { exampleLines } from "../../inspect/lint/index.ts";
import {
  anyNode,
  type Plan,
  type PlanChange,
  type PlanFinding,
  type ServicePlan,
} from "../../inspect/plan/index.ts";
import { previewed, previews, type PreviewChangeKind } from "../../model/features/index.ts";
import { painter, type Output } from "../terminal/output.ts";
import { printable } from "../../model/kube/index.ts";
import { textTable } from "../terminal/text-table.ts";

type Paint = ReturnType<typeof painter>;

/** With `changes` it shows only those, otherwise every Service. */
export function planText(
  plan: Plan,
  changes: readonly PlanChange[] | undefined,
  output: Output,
  hasGaps = false,
): string {
  const paint = painter(output);
  const body =
    changes === undefined ? planLines(plan, paint) : changeLines(changes, paint, hasGaps);
  return `${[...findingLines(plan.findings, paint), ...body].join("\n")}\n`;
}

function planLines({ services, pools = {} }: Plan, paint: Paint): string[] {
  const entries = Object.entries(services);
  if (entries.length === 0) {
    return [...poolLines(pools, paint), "There is no Service of type LoadBalancer."];
  }
  const others = [
    ...new Set(entries.flatMap(([, { protocols = {} }]) => Object.keys(protocols))),
  ].sort();
  const heading = ["SERVICE", "ADDRESS", "POOL", "LAYER 2", "BGP", ...others.map(upperCase)];
  const rows = entries.map(([key, service]) => [
    key,
    ...cellsOf(service),
    ...others.map((name) => announcersIn(service, name).join(", ") || "-"),
  ]);
  const [first = "", ...rest] = textTable([heading, ...rows]);
  const without = entries.filter(([, { ips }]) => ips.length === 0);
  const sentences = without.map(
    ([key, { reason }]) =>
      `${paint("yellow", printable(key))} has no address: ${printable(reason)}`,
  );
  const warnings = entries.flatMap(([key, service]) => {
    const why = silence(service);
    const faults = (service.addressFaults ?? []).map((fault) => `: ${addressFaultText(fault)}`);
    const texts = why === undefined ? faults : [` ${why}`];
    return texts.map((text) => `${paint("yellow", printable(key))}${printable(text)}`);
  });
  const notes = [...featureNotes(entries), ...sentences, ...warnings, ...featureTotals(services)];
  const sum = `${entries.length - without.length} of ${entries.length} Services have an address.`;
  return [paint("bold", first), ...rest, "", ...notes, sum];
}

function featureNotes(entries: readonly (readonly [string, ServicePlan])[]): string[] {
  return previews.flatMap((preview) =>
    entries.flatMap(([key, service]) => {
      const value = previewed(service, preview);
      return value === undefined || !preview.note ? [] : printable(`${key} ${preview.note(value)}`);
    }),
  );
}

function featureTotals(services: Plan["services"]): string[] {
  return previews.flatMap((preview) => {
    const values = Object.values(services)
      .map((service) => previewed(service, preview))
      .filter((value) => value !== undefined);
    return values.length === 0 ? [] : (preview.total?.(values) ?? []);
  });
}

function poolLines(pools: NonNullable<Plan["pools"]>, paint: Paint): string[] {
  const rows = Object.entries(pools).map(([name, { layer2, peers }]) => [
    name,
    layer2 ? anyNode : "-",
    peers.length > 0 ? `${anyNode} to ${peers.join(", ")}` : "-",
  ]);
  if (rows.length === 0) return [];
  const [first = "", ...rest] = textTable([["POOL", "LAYER 2", "BGP"], ...rows]);
  return [paint("bold", first), ...rest, ""];
}

function cellsOf({ ips, pool, l2, bgp, addressFaults = [] }: ServicePlan): string[] {
  const nodes = new Set(Object.values(l2).map(({ node }) => node ?? "nobody"));
  const peers = new Set(bgp.map(({ peer }) => peer));
  const from = new Set(bgp.map(({ node }) => node)).size;
  const routes = `${bgp[0]?.node === anyNode ? anyNode : counted(from, "node")} to ${[...peers].join(", ")}`;
  const marked = ips.map((ip) => {
    const fault = addressFaults.find((found) => found.ip === ip);
    return fault ? `${ip} (${fault.isAnnounced ? "no pod" : "not announced"})` : ip;
  });
  return [
    marked.join(", ") || "-",
    pool ?? "-",
    [...nodes].join(", ") || "-",
    bgp.length === 0 ? "-" : routes,
  ];
}

/** The nodes that announce the Service by protocols other than layer 2 and BGP. */
function announcersIn({ protocols = {} }: ServicePlan, name: string): string[] {
  return (protocols[name] ?? []).filter(({ announces }) => announces).map(({ node }) => node);
}

function upperCase(name: string): string {
  return name.toUpperCase();
}

/** Undefined if the Service is announced, or has no address. */
function silence({
  ips,
  l2,
  bgp,
  protocols,
  unannounced,
  reason,
}: ServicePlan): string | undefined {
  if (unannounced !== undefined) return `is announced by nobody: ${unannounced}`;
  const isDecided = Object.keys(l2).length > 0 || bgp.length > 0 || protocols !== undefined;
  return ips.length === 0 || isDecided ? undefined : `is not announced by MetalLB: ${reason}`;
}

function changeLines(changes: readonly PlanChange[], paint: Paint, hasGaps: boolean): string[] {
  if (changes.length === 0)
    return [hasGaps ? "No change was found, but not all files could be read." : "Nothing changes."];
  const lines = changes.map((change) => {
    const { service, isLoss } = change;
    const mark = isLoss ? paint("red", "-") : paint("cyan", "~");
    return `${mark} ${printable(`${service}: ${changeSentence(change)}`)}`;
  });
  const losses = changes.filter(({ isLoss }) => isLoss).length;
  const count = counted(changes.length, "change");
  return [...lines, "", `${count}, ${losses} disruptive.`];
}

type ChangeSentence = (from: string, to: string, subject: string) => string;

type OwnChangeKind = Exclude<PlanChange["kind"], PreviewChangeKind>;

const changeSentences: Readonly<Record<OwnChangeKind, ChangeSentence>> = {
  "service-added": (_from, to) => `is new and gets ${to}`,
  "service-removed": (from) => `is gone, and with it ${from}`,
  "address-gained": (from, to) => `gets ${to} (had ${from})`,
  "address-lost": (from, to) => `loses ${from} and keeps ${to}`,
  "address-changed": (from, to) => `changes its address from ${from} to ${to}`,
  "node-gained": (_from, to, subject) => `${subject} is announced by ${to}, before by nobody`,
  "node-lost": (from, _to, subject) => `${subject} is announced by nobody, before by ${from}`,
  "node-moved": (from, to, subject) => `${subject} moves from ${from} to ${to}`,
  "peer-gained": (_from, to) => `new route: ${to}`,
  "peer-lost": (from) => `lost route: ${from}`,
  "route-changed": (from, to, subject) => `${subject} changes: ${from} becomes ${to}`,
};

function changeSentence({ kind, subject = "", from, to }: PlanChange): string {
  const [before, after] = [from ?? "no address", to ?? "no address"];
  const ofFeature = previews.find(({ change }) => change?.kind === kind)?.change;
  return (
    ofFeature?.sentence(before, after) ??
    changeSentences[kind as OwnChangeKind](before, after, subject)
  );
}

/** One line for the position and the problem, one for the fix. */
export function findingLines(findings: readonly PlanFinding[], paint: Paint): string[] {
  return findings.flatMap((finding) => {
    const { code, severity, object, path, message, fix, file, line } = finding;
    const place = file === undefined ? "" : `${file}:${line ?? 1}: `;
    const where = [object, path].filter((part) => part !== "").join(" ");
    const head = paint(isError(finding) ? "red" : "yellow", `${severity} ${code}`);
    const text = printable(`${where}${where === "" ? "" : ": "}${message}`);
    return [
      `${printable(place)}${head} ${text}`,
      `  ${paint("cyan", "fix:")} ${printable(fix)}`,
      ...exampleLines(finding),
    ];
  });
}

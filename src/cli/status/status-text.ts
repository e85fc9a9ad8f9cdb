/** The work of a speaker on the LAN and with routers, as text for people. */
import { command } from "../../inspect/doctor/index.ts";
import { printable } from "../../model/kube/index.ts";
import { bgpLines, type BgpStatusView, peerLines, sessionsText } from "./bgp-status-text.ts";
import {
  frrK8sLines,
  type FrrK8sStatusView,
  frrLines,
  type FrrStatusView,
} from "./frr-status-text.ts";
import { portLines, type PortStatusView, portsText } from "./port-status-text.ts";
import { textTable } from "../text-table.ts";
import { seenText, type WireStatusView, wireLines } from "./wire-status-text.ts";

export interface ProtocolView {
  readonly protocol: "arp" | "ndp";
  readonly interfaces: readonly string[];
  readonly addresses: number;
  readonly answers: number;
  readonly answersInKernel: number;
  /** The number of frames without an answer, by reason. */
  readonly drops: Readonly<Record<string, number>>;
}

export interface Layer2View {
  readonly way: "kernel" | "packet";
  readonly reason: string;
  readonly explanation: string;
  readonly protocols: readonly ProtocolView[];
  readonly kernel?: {
    readonly interfaces: readonly string[];
    readonly leftToUserSpace: readonly { readonly name: string; readonly error: string }[];
    readonly withoutRoom: number;
    readonly heartbeat: { readonly holdsMs: number; readonly beatMsAgo: number };
    readonly passedOn: Readonly<Record<string, number>>;
  };
}

/** The contents of the speaker's page. */
export interface SpeakerView {
  readonly self?: string;
  /** The settings of the node that should change. */
  readonly advice?: string;
  /** Absent in pages of older speakers. */
  readonly configuration?: {
    readonly state: string;
    readonly effect?: string;
    readonly errors?: readonly string[];
  };
  /** Why the speaker is not Ready; absent if it is. */
  readonly unready?: string;
  /** Present while the node is evacuated. */
  readonly evacuatedSince?: string | undefined;
  readonly layer2?: Layer2View;
  readonly wire?: WireStatusView;
  /** Absent if port checks are off. */
  readonly ports?: PortStatusView;
  /** Absent if BGP is off, or if FRR runs the sessions. */
  readonly bgp?: BgpStatusView;
  /** Present: the FRR in the speaker's pod has the sessions. */
  readonly frr?: FrrStatusView;
  /** Present: frr-k8s has the sessions. */
  readonly frrK8s?: FrrK8sStatusView;
}

export function statusText(view: SpeakerView): string {
  const { self = "?", advice, layer2, wire, bgp, frr, frrK8s } = view;
  const sessions = [
    ...(bgp ? bgpLines(bgp) : []),
    ...(frr ? frrLines(frr) : []),
    ...(frrK8s ? frrK8sLines(frrK8s) : []),
  ];
  const lines = [
    `speaker of node ${self}`,
    ...configurationLines(view),
    ...(advice === undefined ? [] : [`  ${advice}`]),
    ...(layer2 === undefined ? [] : layer2Lines(layer2)),
    ...(wire === undefined ? [] : ["", ...wireLines(self, wire)]),
    ...portLines(view.ports),
    ...(sessions.length === 0 ? [] : ["", ...sessions]),
  ];
  return `${lines.map(printable).join("\n")}\n`;
}

/** One line for each node, by the time of its evacuation. */
export function evacuationText(nodes: ReadonlyMap<string, string>): string {
  const lines = [...nodes].map(
    ([name, since]) =>
      `node ${name} is evacuated${since && ` since ${since}`}, and takes no addresses until ${command`metallb restore ${name}`}`,
  );
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function configurationLines({ configuration, unready }: SpeakerView): string[] {
  const { state = "", effect, errors } = configuration ?? {};
  return [
    ...(unready === undefined ? [] : [`  not ready: ${unready}`]),
    ...(errors === undefined ? [] : [`  configuration ${state.replace("-", " ")}: ${effect}`]),
    ...(errors ?? []).map((error) => `    ${error}`),
  ];
}

/** One line for each speaker. */
export function statusTable(views: readonly SpeakerView[]): string {
  const hasBgp = views.some(({ bgp = {} }) => Object.keys(bgp).length > 0);
  const hasPorts = views.some(({ ports }) => portsText(ports) !== "");
  const rows = views.map(({ self = "?", layer2, wire, ports, bgp = {} }) => {
    const protocols = layer2?.protocols ?? [];
    const sum = (of: "addresses" | "answers"): string =>
      String(protocols.reduce((total, protocol) => total + protocol[of], 0));
    const way = layer2?.way === "kernel" ? "the kernel" : "packet sockets";
    const seen = wire === undefined ? "?" : seenText(wire);
    const sessions = hasBgp ? [sessionsText(bgp)] : [];
    const checked = hasPorts ? [portsText(ports) || "-"] : [];
    return [self, way, sum("addresses"), sum("answers"), seen, ...sessions, ...checked];
  });
  const more = [...(hasBgp ? ["BGP SESSIONS"] : []), ...(hasPorts ? ["PORTS"] : [])];
  const titles = ["NODE", "ANSWERED BY", "ADDRESSES", "ANSWERS", "SEEN ON THE WIRE", ...more];
  const peers = peerLines(views).map(printable);
  return `${[...textTable([titles, ...rows]), ...peers].join("\n")}\n`;
}

function layer2Lines(layer2: Layer2View): string[] {
  const { way, explanation, protocols, kernel } = layer2;
  const who = way === "kernel" ? "in the kernel, packet sockets behind it" : "by packet sockets";
  return [
    `  layer 2: answered ${who}`,
    `    why: ${explanation.replaceAll("\n", " ")}`,
    ...(kernel === undefined ? [] : kernelLines(kernel)),
    "",
    ...textTable([heading, ...protocols.map(rowOf)]).map((line) => `  ${line}`),
    ...protocols.flatMap(({ protocol, drops }) =>
      countLines(`${protocol.toUpperCase()} without an answer`, drops),
    ),
  ];
}

function kernelLines(kernel: NonNullable<Layer2View["kernel"]>): string[] {
  const { interfaces, leftToUserSpace, withoutRoom, heartbeat, passedOn } = kernel;
  const { holdsMs, beatMsAgo } = heartbeat;
  return [
    `    kernel's interfaces: ${interfaces.join(", ") || "none"}`,
    `    heartbeat: holds ${holdsMs} ms, last ${beatMsAgo} ms ago`,
    ...leftToUserSpace.map(({ name, error }) => `    left to user space: ${name}: ${error}`),
    ...(withoutRoom === 0 ? [] : [`    addresses without room in the kernel: ${withoutRoom}`]),
    ...countLines("passed on to user space", passedOn).map((line) => `  ${line}`),
  ];
}

const heading = ["PROTOCOL", "ADDRESSES", "ANSWERS", "IN THE KERNEL", "INTERFACES"];

function rowOf(view: ProtocolView): string[] {
  const { protocol, addresses, answers, answersInKernel, interfaces } = view;
  const counts = [addresses, answers, answersInKernel].map(String);
  return [protocol.toUpperCase(), ...counts, interfaces.join(", ") || "none"];
}

/** One line; none if all counts are zero. */
function countLines(what: string, counts: Readonly<Record<string, number>>): string[] {
  const shown = Object.entries(counts).filter(([, count]) => count > 0);
  if (shown.length === 0) return [];
  return [`  ${what}: ${shown.map(([reason, count]) => `${reason} ${count}`).join(", ")}`];
}

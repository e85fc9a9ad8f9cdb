/** What `metallb top` and `metallb ui` show (VIEW-1). It imports only types, as the browser gets this file too. */
import type { Subject } from "../../model/kube/index.ts";

/** `unknown`: nothing speaks against it, and nothing has confirmed it. */
export type Health = "error" | "warning" | "unknown" | "ok";

export interface State {
  readonly health: Health;
  /** One to three words. */
  readonly state: string;
  /** Why, as a sentence; may be empty. */
  readonly cause: string;
  /** Present if the objects show it without the doctor. */
  readonly fix?: string;
}

export interface ServiceRow extends State {
  /** `namespace/name` */
  readonly name: string;
  readonly addresses: readonly string[];
  readonly pool: string;
  /** The nodes that announce it: one with layer 2, any number with BGP. */
  readonly owners: readonly string[];
  /** `L2`, `BGP` or `L2+BGP`; empty if its pool has no advertisement. */
  readonly protocol: string;
  /** Such as `80/TCP`. */
  readonly ports?: readonly string[];
  readonly createdMs?: number;
  /** The node that is down or has no speaker, and is the cause of its problem: its owner, or that of all its pods. */
  readonly lostNode?: string;
  /** Its last move, if that led to the present owner. */
  readonly move?: { readonly from: string; readonly atMs: number; readonly gapMs?: number };
}

export interface NodeRow extends State {
  readonly name: string;
  readonly address: string;
  /** The number of Services that it announces. */
  readonly services: number;
  /** No speaker is meant to run on it. */
  readonly isWithoutSpeaker?: true;
}

export interface SessionRow extends State {
  readonly node: string;
  /** The name of the BGPPeer. */
  readonly peer: string;
  /** The router's address or interface. */
  readonly router: string;
  readonly asn: string;
  /** The cause is the message of an event, which begins with the name of the BGPPeer. */
  readonly isPeerInCause?: true;
}

/** One address family of a pool. */
export interface PoolRow extends State {
  readonly name: string;
  readonly ranges: string;
  readonly protocol: string;
  readonly used: number;
  /** Decimal, or a power of two. */
  readonly size: string;
  /** From 0 to 1. */
  readonly fill: number;
  /** The map. Of a large pool it may show only the beginning, which has all addresses in use. */
  readonly cells: readonly PoolCell[];
  readonly addressesPerCell: number;
  readonly isMapWhole: boolean;
}

export interface PoolCell {
  /** Its first address. */
  readonly address: string;
  readonly used: number;
  /** The least healthy Service in it. */
  readonly service?: string;
  readonly health?: Health;
  /** Why a single address is not free although no Service has it. */
  readonly kept?: string;
}

export interface HistoryRow {
  readonly atMs: number;
  /** `service/NAMESPACE/NAME` or `node/NAME` */
  readonly object: string;
  readonly kind: string;
  readonly reason: string;
  readonly isWarning: boolean;
  readonly message: string;
  readonly gapMs?: number;
}

export interface FindingRow {
  readonly health: Health;
  readonly code: string;
  /** A finding without one is a problem of its own. */
  readonly subject?: Subject;
  readonly object: string;
  /** Present if it is about several nodes together. */
  readonly nodes?: readonly string[];
  /** The Services that it is about, as `namespace/name`. */
  readonly services: readonly string[];
  readonly message: string;
  readonly evidence: string;
  readonly fix: string;
  /** A command that only shows more about it. */
  readonly details?: string;
  readonly example?: string;
}

export interface DoctorView {
  /** When its last run began; absent before the first result. */
  readonly atMs?: number;
  readonly isRunning: boolean;
  readonly findings: readonly FindingRow[];
  /** What it could not check, and its advice. */
  readonly notes: readonly string[];
}

export interface ViewNotice {
  readonly health: Health;
  /** The faulty object, if the notice is about one. */
  readonly subject?: Subject;
  readonly text: string;
}

/** The address of the control plane. Its `state` says where it is, and its `cause` is one line with the owner and all members. */
export interface ControlPlaneRow extends State {
  readonly members: readonly (State & { readonly node: string; readonly isOwner: boolean })[];
}

/** Rows with problems come first. */
export interface Overview {
  /** The context of the kubeconfig, and the namespace of MetalLB. */
  readonly place: { readonly context: string; readonly namespace: string };
  readonly connection: "connecting" | "live" | "away";
  readonly verdict: ViewNotice;
  /** What concerns the whole view, such as a missing right. */
  readonly notices: readonly ViewNotice[];
  /** Absent in a cluster without its pods. */
  readonly controlPlane?: ControlPlaneRow;
  readonly services: readonly ServiceRow[];
  readonly nodes: readonly NodeRow[];
  readonly pools: readonly PoolRow[];
  readonly sessions: readonly SessionRow[];
  /** The newest first. */
  readonly history: readonly HistoryRow[];
  readonly doctor: DoctorView;
}

/** So that nothing is told by colour alone. */
export const healthMarks: Readonly<Record<Health, string>> = {
  error: "✕",
  warning: "!",
  unknown: "?",
  ok: "✓",
};

/** A move is pointed out for so long. */
export const recentMoveMs = 120_000;

export function hasProblem({ health }: { readonly health: Health }): boolean {
  return health === "error" || health === "warning";
}

/** Rows without a problem rank alike, so that they keep their places. */
export function problemRank({ health }: { readonly health: Health }): number {
  return { error: 0, warning: 1, unknown: 2, ok: 2 }[health];
}

/** As kubectl shows an age: `5s`, `12m`, `3h`, `9d`. */
export function ageText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)}m`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`;
}

/** The Service of a history row, as `namespace/name`. */
export function serviceOfRow({ object }: HistoryRow): string | undefined {
  return /^service\/(.+)$/.exec(object)?.[1];
}

/** Whether each word of the filter is in one of the texts. `!` before a word excludes it, as in k9s. */
function filterBy(filter: string): (...texts: readonly string[]) => boolean {
  const words = filter.toLowerCase().match(/[^\s!]\S*|!\S+/g) ?? [];
  return (...texts) => {
    if (words.length === 0) return true;
    const all = texts.join(" ").toLowerCase();
    return words.every((word) =>
      word[0] === "!" ? !all.includes(word.slice(1)) : all.includes(word),
    );
  };
}

/** The rows that match a filter. A node and its sessions also stay if it announces a Service that does. */
export function filtered(overview: Overview, filter: string): Overview {
  if (filter.trim() === "") return overview;
  const matches = filterBy(filter);
  const { nodes, pools, sessions, history, doctor } = overview;
  const services = overview.services.filter((service) =>
    matches(
      service.name,
      ...service.addresses,
      ...service.owners,
      service.pool,
      service.protocol,
      service.state,
    ),
  );
  const owners = new Set(services.flatMap((service) => service.owners));
  return {
    ...overview,
    services,
    nodes: nodes.filter(
      (node) => owners.has(node.name) || matches(node.name, node.address, node.state),
    ),
    pools: pools.filter((pool) => matches(pool.name, pool.ranges, pool.state)),
    sessions: sessions.filter(
      (session) =>
        owners.has(session.node) ||
        matches(session.node, session.peer, session.router, session.state),
    ),
    history: history.filter((row) => matches(row.object, row.reason, row.message)),
    doctor: {
      ...doctor,
      notes: doctor.notes.filter((note) => matches(note)),
      findings: doctor.findings.filter((finding) =>
        matches(finding.code, finding.object, finding.message),
      ),
    },
  };
}

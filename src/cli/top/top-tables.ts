/** The tables of `metallb top`, as texts that still have to be fitted to a width. */
import {
  ageText,
  type FindingRow,
  type Health,
  type Overview,
  recentMoveMs,
  serviceOfRow,
  type ServiceRow,
  type State,
} from "../../inspect/overview/index.ts";

export interface TopRow {
  /** The cursor stays on it when rows change places. */
  readonly id: string;
  readonly cells: readonly string[];
  readonly health: Health | undefined;
  /** For the lines below the tables, and for Enter. */
  readonly detail: string;
  /** Enter explains it. */
  readonly service?: string | undefined;
  readonly isFresh?: boolean;
}

export interface TopTable {
  /** The first is the table's name. */
  readonly headings: readonly string[];
  readonly length: number;
  /** Only rows that are shown are made. */
  readonly row: (at: number) => TopRow;
  /** The column with the state, which gets its colour. */
  readonly stateColumn: number;
  /** The last column is a sentence, which is cut first. */
  readonly endsInText?: true;
  readonly isPast?: true;
}

const barWidth = 10;

/** The columns of each table, in the order of the screen. */
const shapes = {
  services: { headings: ["SERVICES", "ADDRESS", "OWNER", "VIA", "REACH"], stateColumn: 4 },
  nodes: { headings: ["NODES", "ADDRESS", "SERVICES", "STATE"], stateColumn: 3 },
  pools: {
    headings: ["POOLS", "FILL", "USED", "STATE", "RANGES"],
    stateColumn: 3,
    endsInText: true,
  },
  sessions: { headings: ["SESSIONS", "NODE", "ROUTER", "AS", "STATE"], stateColumn: 4 },
  history: {
    headings: ["HISTORY", "AGE", "REASON", "MESSAGE"],
    stateColumn: 2,
    endsInText: true,
    isPast: true,
  },
  doctor: { headings: ["DOCTOR", "OBJECT", "FINDING"], stateColumn: 0, endsInText: true },
} as const;

function table<T>(
  name: keyof typeof shapes,
  rows: readonly T[],
  row: (one: T) => TopRow,
): TopTable {
  return { ...shapes[name], length: rows.length, row: (at) => row(rows[at]!) };
}

function detailOf(name: string, { state, cause }: State): string {
  return `${name}: ${cause || state}`;
}

export function topTables(overview: Overview, nowMs: number): readonly TopTable[] {
  const { services, nodes, pools, sessions, history, doctor } = overview;
  return [
    table("services", services, (one) => serviceRow(one, nowMs)),
    table("nodes", nodes, (one) => ({
      id: one.name,
      cells: [one.name, one.address, String(one.services), one.state],
      health: one.health,
      detail: detailOf(one.name, one),
    })),
    table("pools", pools, (one) => ({
      id: one.name + one.ranges,
      cells: [one.name, bar(one.fill), `${one.used}/${one.size}`, one.state, one.ranges],
      health: one.health,
      detail: `${detailOf(one.name, one)}; ${one.ranges}`,
    })),
    table("sessions", sessions, (one) => ({
      id: `${one.node} ${one.peer}`,
      cells: [one.peer, one.node, one.router, one.asn, one.state],
      health: one.health,
      detail: detailOf(`${one.node} to ${one.peer}`, one),
    })),
    table("history", history, (one) => ({
      id: `${one.atMs} ${one.object} ${one.reason}`,
      cells: [serviceOfRow(one) ?? one.object, ageText(nowMs - one.atMs), one.reason, one.message],
      health: one.isWarning ? "warning" : undefined,
      detail: `${new Date(one.atMs).toISOString().replace(/\.\d+/, "")} ${one.object}: ${one.message}`,
      service: serviceOfRow(one),
    })),
    table("doctor", [...doctor.findings, ...doctor.notes], doctorRow),
  ];
}

/** A text is a note. */
function doctorRow(one: FindingRow | string): TopRow {
  if (typeof one === "string")
    return { id: one, cells: ["note", "", one], health: undefined, detail: one };
  const { code, object, message, evidence, fix, example = "", health } = one;
  return {
    id: code + object + evidence,
    cells: [code, one.services[0] ?? object, message],
    health,
    detail: `${object}: ${message}\nfound: ${evidence}\nfix: ${fix}\n${example}`,
  };
}

function serviceRow(one: ServiceRow, nowMs: number): TopRow {
  const { name, addresses, owners, move } = one;
  const isFresh = move !== undefined && nowMs - move.atMs < recentMoveMs;
  const moved = move && `; moved from ${move.from} ${ageText(nowMs - move.atMs)} ago`;
  const owner = owners.length > 1 ? `${owners.length} nodes` : (owners[0] ?? "-");
  const more = addresses.length > 1 ? `; addresses ${addresses.join(", ")}` : "";
  return {
    id: name,
    cells: [
      name,
      addresses.length > 1 ? `${addresses[0]} +${addresses.length - 1}` : (addresses[0] ?? "-"),
      isFresh ? `→${owner}` : owner,
      one.protocol || "-",
      one.state,
    ],
    health: one.health,
    detail: `${detailOf(name, one)}${moved ?? ""}${more}`,
    service: name,
    isFresh,
  };
}

function bar(fill: number): string {
  const full = fill >= 1 ? barWidth : Math.min(barWidth - 1, Math.ceil(fill * barWidth));
  return "█".repeat(full) + "░".repeat(barWidth - full);
}

/** The ring as text for people: a table of members, and recent events. */
import { moveText, whyMoved } from "../../announce/election/index.ts";
import { andMore } from "../../base/index.ts";
import { mayHaveSpeaker, type NodeState, nodeStateNames } from "../../inspect/plan/index.ts";
import { printable } from "../../model/kube/index.ts";
import { textTable } from "../terminal/text-table.ts";
import type { AddressMove, MembersResponse, MemberStatus } from "../../model/speaker-api/index.ts";

const maxChanges = 10;

export function membersText(view: MembersResponse): string {
  if (view.off !== undefined) return `gossip is off: ${printable(view.off)}\n`;
  const { self = "?", encryption = "?", members = [], changes = [], watchedBy = [] } = view;
  const { moves = [] } = view;
  const detector = view.fastFailover
    ? `beats every ${view.beatMs} ms, watched by ${watchedBy.join(", ") || "nobody"}`
    : "off";
  const alive = members.filter(({ state }) => state === "alive").length;
  return [
    `${printable(self)} sees ${members.length} members, ${alive} alive`,
    `encryption: ${encryption}; fast failover: ${printable(detector)}`,
    "",
    ...textTable([heading, ...members.map((member) => rowOf(member, self))]),
    ...absentLines([view]),
    ...interfaceLines(members),
    ...(changes.length === 0 ? [] : ["", "lately:"]),
    ...changes.slice(0, maxChanges).map(changeLine),
    ...(moves.length === 0 ? [] : ["", "moved lately:"]),
    ...groupsOf(moves).slice(0, maxChanges).map(moveLine),
    "",
  ].join("\n");
}

/**
 * Members that are silent. Of the speakers that were asked, it also lists those that this one does not know, because
 * then the ring is split.
 */
export function missedBy(view: MembersResponse, asked: readonly MembersResponse[]): string[] {
  if (view.off !== undefined) return [];
  const { self = "", members = [] } = view;
  const silent = members.filter(({ state }) => state === "suspect" || state === "dead");
  const known = new Set([self, ...members.map(({ name }) => name)]);
  const unknown = asked.flatMap((other) => other.self ?? []).filter((name) => !known.has(name));
  return [
    ...silent.map(({ name, state }) => `${name} (${state})`),
    ...unknown.map((name) => `${name} (unknown)`),
  ];
}

/** The views of several speakers, one line each. `unanswered`: a speaker soon forgets a dead member. */
export function membersTable(
  views: readonly MembersResponse[],
  unanswered: ReadonlyMap<string, NodeState> = new Map(),
): string {
  const rows = views.map((view) => {
    const { self = "?", off, members = [], fastFailover } = view;
    if (off !== undefined) return [self, "-", "-", `gossip is off: ${off}`];
    const alive = members.filter(({ state }) => state === "alive").length;
    const forgotten = [...unanswered]
      .filter(
        ([name, state]) =>
          !mayHaveSpeaker(state) && !members.some((member) => member.name === name),
      )
      .map(([name, { kind }]) => `${name} (${nodeStateNames[kind]})`);
    const missed = [...missedBy(view, views), ...forgotten].join(", ");
    return [self, String(alive), fastFailover ? "on" : "off", missed || "nobody"];
  });
  const titles = ["NODE", "SEES ALIVE", "FAST FAILOVER", "MISSES"];
  return `${[...textTable([titles, ...rows]), ...absentLines(views)].join("\n")}\n`;
}

/** One line for each node, although several speakers report it. */
function absentLines(views: readonly MembersResponse[]): string[] {
  const byNode = Map.groupBy(
    views.flatMap(({ absent = [] }) => absent),
    ({ name }) => name,
  );
  const lines = [...byNode].map(([name, reports]) => {
    const seconds = Math.ceil(Math.max(...reports.map(({ leftSeconds }) => leftSeconds)));
    return printable(`${name} keeps its addresses without its speaker for up to ${seconds} s more`);
  });
  return lines.length === 0 ? [] : ["", ...lines];
}

/**
 * `eth0!carrier` means that the member cannot answer on eth0, with the reason; `eth0?` means that it can only do so
 * again since a short time.
 */
function interfaceLines(members: readonly MemberStatus[]): string[] {
  const rows = members.flatMap(({ name, says }) => {
    const text = says?.["l2"];
    return text === undefined ? [] : [[`  ${name}`, text.replaceAll(";", "  ") || "none"]];
  });
  return rows.length === 0 ? [] : ["", "interfaces that answer:", ...textTable(rows)];
}

const heading = ["NAME", "ADDRESS", "STATE", "SINCE", "ACK", "PATIENCE", "LOSS", "KIND"];

function rowOf(member: MemberStatus, self: string): string[] {
  const { name, address, state, sinceSeconds, ackMs, detector, isOurs } = member;
  return [
    name,
    address,
    state,
    duration(sinceSeconds),
    ackMs === undefined ? "-" : `${ackMs.toFixed(1)} ms`,
    detector === undefined ? (isOurs || name === self ? "-" : "gossip's") : patienceOf(detector),
    detector === undefined ? "-" : `${detector.lossPercent.toFixed(1)} %`,
    name === self ? "this speaker" : isOurs ? "metallb-ts" : "stock",
  ];
}

function patienceOf({ silenceMs, shortestMs }: NonNullable<MemberStatus["detector"]>): string {
  const widened = silenceMs > 1.3 * shortestMs ? " (widened)" : "";
  return `${Math.round(silenceMs)} ms${widened}`;
}

function duration(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)}s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 120 ? `${minutes}m` : `${Math.round(minutes / 60)}h`;
}

function changeLine(change: Readonly<Record<string, unknown>>): string {
  const { at, what, ...facts } = change;
  const shown = Object.entries(facts).map(([name, value]) => `${name}=${valueText(value)}`);
  return printable(`  ${String(at)}  ${String(what)}  ${shown.join(" ")}`);
}

type Moves = [AddressMove, ...AddressMove[]];

/** Groups adjacent moves between the same nodes with the same reason. Each group begins with its first move. */
function groupsOf(moves: readonly AddressMove[]): Moves[] {
  const groups: Moves[] = [];
  for (const move of moves) {
    const last = groups.at(-1);
    if (last !== undefined && isAlike(last[0], move)) last.unshift(move);
    else groups.push([move]);
  }
  return groups;
}

function isAlike(a: AddressMove, b: AddressMove): boolean {
  return a.from === b.from && a.to === b.to && a.because === b.because;
}

const maxNamed = 3;

function moveLine([move, ...others]: Moves): string {
  const { at = "", service, from, to } = move;
  if (others.length === 0) return printable(`  ${at}  ${service}: ${moveText(move)}`);
  const named = andMore([service, ...others.map((move) => move.service)], maxNamed);
  const why = `moved from node "${from}" to node "${to}": ${whyMoved(move)}`;
  return printable(`  ${at}  ${named} ${why}`);
}

function valueText(value: unknown): string {
  if (typeof value === "number") return String(Math.round(value * 10) / 10);
  return typeof value === "string" && !value.includes(" ") ? value : JSON.stringify(value);
}

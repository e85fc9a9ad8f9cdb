/** Lays the tables of `metallb top` out as the lines of a terminal, or as plain text (VIEW-6). */
import truncate from "cli-truncate";
import stringWidth from "string-width";
import wrapAnsi from "wrap-ansi";
import {
  ageText,
  hasProblem,
  type Health,
  healthMarks,
  type Overview,
} from "../../inspect/overview/index.ts";
import { printable } from "../../model/kube/index.ts";
import { painter, type Style } from "../terminal/output.ts";
import { textTable } from "../terminal/text-table.ts";
import { cursorIn, selectedRow, type TopState } from "./top-keys.ts";
import { type TopRow, type TopTable, topTables } from "./top-tables.ts";

export interface Screen {
  readonly columns: number;
  readonly rows: number;
  readonly hasColours: boolean;
  readonly nowMs: number;
}

const colours = { error: "red", warning: "yellow", unknown: "dim", ok: "green" } as const;
const gap = 2;
const detailLines = 3;
const maxNoticeLines = 4;
const minText = 28;
/** From this height on, empty lines between the tables are worth their room. */
const roomyHeight = 24;
const wideColumns = 120;
/** The title above a page, and the keys below. */
const frameLines = 3;

/** With NO_COLOR there are no escape codes at all: the cursor and each state have a character. */
function paint(screen: Screen, style: Style | undefined, text: string): string {
  return style === undefined ? text : painter(screen)(style, text);
}

function marked(screen: Screen, health: Health, text: string): string {
  return paint(
    screen,
    health === "unknown" ? undefined : colours[health],
    `${healthMarks[health]} ${text}`,
  );
}

function fit(text: string, width: number, position: "middle" | "end" = "end"): string {
  const cut = truncate(text, Math.max(0, width), { position });
  return cut + " ".repeat(Math.max(0, width - stringWidth(cut)));
}

function wrapped(text: string, width: number): string[] {
  const lines = text.trimEnd().split("\n").map(printable);
  return lines.flatMap((line) => {
    const indent = " ".repeat(Math.min(line.search(/\S|$/), width >> 1));
    const parts = wrapAnsi(line.trimStart(), Math.max(1, width - indent.length), {
      hard: true,
      trim: false,
    });
    return parts.split("\n").map((part) => indent + part.trimStart());
  });
}

/** The lines of the open page, and how many of them fit. */
export function pageOf(
  { page }: TopState,
  { columns, rows }: Screen,
): { lines: string[]; height: number } {
  return { lines: wrapped(page?.text ?? "", columns), height: Math.max(1, rows - frameLines) };
}

/** As many lines as the terminal has, none wider than it. `overview` is filtered already. */
export function screenLines(overview: Overview, state: TopState, screen: Screen): string[] {
  const { columns, rows, nowMs } = screen;
  const tables = topTables(overview, nowMs);
  const head = [
    titleLine(overview, screen),
    ...(state.page
      ? []
      : [...noticeLines(overview, screen), ...controlPlaneLines(overview, screen)]),
  ];
  const detail = state.page ? [] : detailArea(selectedRow(state, tables), screen);
  const height = Math.max(0, rows - head.length - detail.length - 1);
  const body = state.page ? pageArea(state, screen) : tableArea(tables, state, screen, height);
  const filled = Array.from({ length: height }, (_, at) => body[at] ?? "");
  const lines = [...head, ...filled, ...detail, keyLine(overview, state, screen)];
  return lines.slice(0, rows).map((line) => truncate(line, columns));
}

function titleLine({ verdict, place }: Overview, screen: Screen): string {
  const left = marked(screen, verdict.health, verdict.text);
  const room = screen.columns - stringWidth(left) - gap;
  const where = printable([place.context, place.namespace].filter(Boolean).join(" · "));
  const right = room < 8 ? "" : truncate(where, room, { position: "start" });
  return (
    paint(screen, "bold", fit(left, screen.columns - stringWidth(right))) +
    paint(screen, "dim", right)
  );
}

function noticeLines({ notices }: Overview, screen: Screen): string[] {
  const all = notices.flatMap(({ health, text }) => {
    const lines = wrapped(`${healthMarks[health]} ${text}`, screen.columns);
    return lines.map((line) => paint(screen, colours[health], line));
  });
  if (all.length <= maxNoticeLines) return all;
  return [...all.slice(0, maxNoticeLines - 1), "… metallb top | head shows all of this"];
}

function controlPlaneLines({ controlPlane }: Overview, screen: Screen): string[] {
  if (controlPlane === undefined) return [];
  const { health, cause } = controlPlane;
  const lines = wrapped(`${healthMarks[health]} ${cause}`, screen.columns).slice(0, 2);
  return lines.map((line) => paint(screen, colours[health], line));
}

function pageArea(state: TopState, screen: Screen): string[] {
  const { lines, height } = pageOf(state, screen);
  const top = Math.max(0, Math.min(state.page?.top ?? 0, lines.length - height));
  const part = lines.length > height ? `  ${top + 1}-${top + height} of ${lines.length}` : "";
  const title = paint(
    screen,
    "inverse",
    fit(` ${printable(state.page?.title ?? "")}${part}`, screen.columns),
  );
  return [title, ...lines.slice(top, top + height)];
}

function detailArea(row: TopRow | undefined, screen: Screen): string[] {
  if (screen.rows < 16) return [];
  const lines = wrapped(
    row?.detail.replaceAll("\n", " · ").replace(/ · $/, "") ?? "",
    screen.columns,
  );
  const shown = [
    ...lines.slice(0, detailLines - 1),
    lines.slice(detailLines - 1, detailLines + 1).join(" "),
  ];
  const rule = paint(screen, "dim", "─".repeat(screen.columns));
  return [rule, ...Array.from({ length: detailLines }, (_, at) => shown[at] ?? "")];
}

function keyLine(
  { doctor }: Overview,
  { page, filter, isTyping }: TopState,
  screen: Screen,
): string {
  if (isTyping) return `/${printable(filter)}█`;
  const keys = page
    ? "Esc back  ↑↓ scroll  q quit"
    : filter === ""
      ? "/ filter  Enter explain  Tab table  ? keys  q quit"
      : `/${printable(filter)}  Esc clear  Enter explain  q quit`;
  const age =
    doctor.atMs === undefined ? "" : `r doctor: ${ageText(screen.nowMs - doctor.atMs)} ago`;
  const right = doctor.isRunning ? "the doctor is checking…" : age;
  const line = `${keys}  `.padEnd(screen.columns - right.length) + right;
  return paint(screen, filter === "" ? "dim" : "cyan", line);
}

/** Each table gets rows in turn, Services four at a time, until the height is used up. */
function shares(
  tables: readonly TopTable[],
  { focus, isZoomed }: TopState,
  height: number,
): number[] {
  const wanted = tables.map(({ length }, at) => (at === focus || !isZoomed ? length + 1 : 0));
  const given = tables.map(() => 0);
  const order = new Set([focus, ...tables.keys()]);
  for (let left = height, before = -1; left !== before;) {
    before = left;
    for (const at of order) {
      const step = at === 0 ? 4 : given[at] === 0 ? 2 : 1;
      const more = Math.min(step, wanted[at]! - given[at]!, left);
      // A heading needs a row below it. That of an empty table stands alone, so that no number is missing.
      if (given[at]! + more < Math.min(2, wanted[at]!)) continue;
      given[at]! += more;
      left -= more;
    }
  }
  return given;
}

function tableArea(
  tables: readonly TopTable[],
  state: TopState,
  screen: Screen,
  height: number,
): string[] {
  const gaps = state.isZoomed ? 0 : tables.length - 1;
  const needed = tables.reduce((sum, { length }) => sum + length + 1, 0);
  const hasGaps = height >= Math.min(needed + gaps, roomyHeight);
  const given = shares(tables, state, hasGaps ? height - gaps : height);
  return tables.flatMap((table, at) => {
    if (!given[at]) return [];
    const cursor = at === state.focus ? cursorIn(state, table) : -1;
    const lines = tableLines(table, { number: at + 1, cursor, height: given[at] - 1 }, screen);
    return hasGaps ? [...lines, ""] : lines;
  });
}

interface TableWindow {
  readonly number: number;
  readonly cursor: number;
  readonly height: number;
}

function tableLines(
  table: TopTable,
  { number, cursor, height }: TableWindow,
  screen: Screen,
): string[] {
  const {
    length,
    stateColumn,
    headings: [name, ...others],
  } = table;
  const first = Math.max(0, Math.min(cursor - (height >> 1), length - height));
  const rows = Array.from({ length: Math.min(height, length) }, (_, at) => table.row(first + at));
  const count = length > height ? `${first + 1}-${first + height} of ${length}` : String(length);
  const heads = length === 0 ? [] : others;
  const grid = withoutOptional(
    [[`${name} (${count})`, ...heads], ...rows.map(({ cells }) => cells.map(printable))],
    screen.columns < wideColumns ? table.optional : 0,
  );
  const widths = widthsOf(grid, screen.columns - 3, table.endsInText === true);
  const cellsOf = (cells: readonly string[]): string[] =>
    cells.map((cell, at) => fit(cell, widths[at]!, at === cells.length - 1 ? "end" : "middle"));
  const heading = paint(screen, "bold", ` ${number} ${cellsOf(grid[0]!).join("  ")}`.trimEnd());
  const lines = rows.map(({ health, isFresh }, at) => {
    const cells = cellsOf(grid[at + 1]!);
    const mark = health === undefined ? " " : healthMarks[health];
    if (first + at === cursor)
      return paint(screen, "inverse", fit(`>${mark} ${cells.join("  ")}`, screen.columns));
    const style = health && colours[health];
    const painted = cells.map((cell, column) =>
      paint(
        screen,
        column === stateColumn ? style : isFresh && column === 2 ? "cyan" : undefined,
        cell,
      ),
    );
    return ` ${paint(screen, style, mark)} ${painted.join("  ")}`.trimEnd();
  });
  return [paint(screen, cursor < 0 ? undefined : "cyan", heading), ...lines];
}

function withoutOptional(grid: string[][], optional = 0): string[][] {
  const { length } = grid[0]!;
  return grid.map((cells) => cells.slice(0, Math.max(1, length - optional)));
}

/** The widest column gives way first. A sentence at the end takes what is left. */
function widthsOf(
  grid: readonly (readonly string[])[],
  columns: number,
  endsInText: boolean,
): number[] {
  const widths = grid[0]!.map((_, at) =>
    Math.min(columns, Math.max(...grid.map((row) => stringWidth(row[at]!)))),
  );
  const last = widths.length - 1;
  if (endsInText) widths[last] = Math.min(widths[last]!, minText);
  let left = columns - gap * last - widths.reduce((sum, width) => sum + width, 0);
  for (; left < 0; left++) widths[widths.indexOf(Math.max(...widths))]!--;
  if (endsInText) widths[last]! += left;
  return widths;
}

const historyInSnapshot = 20;

/** All rows but old history, none of them cut, each problem with its cause. */
export function plainText(overview: Overview, nowMs: number): string {
  const { verdict, notices, history, controlPlane } = overview;
  const tables = topTables({ ...overview, history: history.slice(0, historyInSnapshot) }, nowMs);
  const parts = tables.flatMap(({ headings, length, row, endsInText, optional }, at) => {
    if (length === 0 && at > 0) return [];
    const rows = Array.from({ length }, (_, index) => row(index));
    const [heading = "", ...lines] = textTable(
      withoutOptional([[...headings], ...rows.map(({ cells }) => [...cells])], optional),
    );
    const explained = lines.flatMap((line, index) => {
      const { health, detail } = rows[index]!;
      const isExplained =
        health && hasProblem({ health }) && (!endsInText || detail.includes("\n"));
      const more = isExplained
        ? detail
            .trimEnd()
            .split("\n")
            .slice(endsInText ? 1 : 0)
        : [];
      return [line, ...more.map((text) => `  ${printable(text)}`)];
    });
    return [[heading, ...explained].join("\n")];
  });
  const head = [verdict, ...notices].map(({ text }) => text).concat(controlPlane?.cause ?? []);
  return `${[head.join("\n"), ...parts].join("\n\n")}\n`;
}

/** A program's log as parsed records, with a cursor and assertions that wait. */
import { inspect, isDeepStrictEqual } from "node:util";
import { eventually, type Patience } from "./eventually.ts";

export type LogRecord = Readonly<Record<string, unknown>>;

/** The fields that a record must have, or a test for it. A regular expression matches a string; other values are equal. */
export type RecordPattern = LogRecord | ((record: LogRecord) => boolean);

export interface LogSource {
  /** The complete lines so far. */
  lines(): readonly string[];
  /** Whether no more lines can come. Then a wait fails at once. */
  hasEnded?(): boolean;
  /** What the program wrote to standard error. */
  errors?(): string;
  readonly patience?: Patience;
}

export class LogRecords {
  readonly #source: LogSource;
  readonly #firstLine: number;
  readonly #records: LogRecord[] = [];
  #nextLine: number;

  constructor(source: LogSource, firstLine = 0) {
    this.#source = source;
    this.#firstLine = firstLine;
    this.#nextLine = firstLine;
  }

  /** For a log that grows in a file or a string. A last line without its end is still being written, and is left out. */
  static ofText(read: () => string): LogRecords {
    return new LogRecords({ lines: () => read().split("\n").slice(0, -1) });
  }

  /** The cursor: a log with only the records that come after this call. */
  fromNow(): LogRecords {
    return new LogRecords(this.#source, this.#source.lines().length);
  }

  /** The matching records so far. Use it for what must not be logged, after a wait for something that comes later. */
  all(pattern: RecordPattern = {}): LogRecord[] {
    const lines = this.#source.lines();
    for (const line of lines.slice(this.#nextLine)) {
      if (line.startsWith("{")) this.#records.push(JSON.parse(line) as LogRecord);
    }
    this.#nextLine = lines.length;
    return this.#records.filter((record) => matches(record, pattern));
  }

  /** Waits for the `nth` matching record, and returns it. */
  async expect(pattern: RecordPattern, nth = 1): Promise<LogRecord> {
    const text = typeof pattern === "function" ? String(pattern) : inspect(pattern);
    const logs = (): string => `expected ${nth} of ${text} in this log:\n${this.#tail()}`;
    const find = (): LogRecord[] => {
      const found = this.all(pattern);
      if (found.length >= nth || !this.#source.hasEnded?.()) return found;
      throw new Error(`the program ended; ${logs()}`);
    };
    const patience = { ...this.#source.patience, logs };
    return (await eventually(find, ({ length }) => length >= nth, patience))[nth - 1]!;
  }

  /** All lines, also those that are no JSON, for error messages. */
  text(): string {
    return this.#source.lines().slice(this.#firstLine).join("\n");
  }

  #tail(): string {
    const more = this.#source.errors?.() ?? "";
    return [...this.text().split("\n").slice(-100), more].join("\n");
  }
}

function matches(record: LogRecord, pattern: RecordPattern): boolean {
  if (typeof pattern === "function") return pattern(record);
  return Object.entries(pattern).every(([key, wanted]) => {
    const value = record[key];
    if (!(wanted instanceof RegExp)) return isDeepStrictEqual(value, wanted);
    return typeof value === "string" && wanted.test(value);
  });
}

/** A child process that communicates by lines, so that tests can wait for a line instead of sleeping. */

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { eventually, type Patience } from "./eventually.ts";
import { LogRecords } from "./log-records.ts";

export class LineProgram {
  readonly lines: string[] = [];
  /** The lines that are JSON. */
  readonly log: LogRecords;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #waiting = new Set<() => void>();
  #errors = "";
  #hasEnded = false;
  readonly #patience: Patience;

  constructor(command: readonly string[], env = process.env, patience: Patience = {}) {
    this.#patience = {
      wakeOn: (lookAgain) => this.#waiting.add(lookAgain),
      logs: () => `the program says: ${this.lines.slice(-50).join("\n")}\n${this.#errors}`,
      ...patience,
    };
    this.log = new LogRecords({
      lines: () => this.lines,
      hasEnded: () => this.#hasEnded,
      errors: () => this.#errors,
      patience: this.#patience,
    });
    // The child ends with the test, even if the test is killed.
    this.#child = spawn("setpriv", ["--pdeathsig", "KILL", "--", ...command], { env });
    void once(this.#child, "close").then(() => {
      this.#hasEnded = true;
      this.#wake();
    });
    this.#child.stderr.on("data", (data: Buffer) => {
      this.#errors += data.toString();
      this.#wake();
    });
    createInterface(this.#child.stdout).on("line", (line) => {
      this.lines.push(line);
      this.#wake();
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get exitCode(): number | null {
    return this.#child.exitCode;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Standard output and standard error so far, for error messages. */
  get output(): string {
    return [...this.lines, this.#errors].join("\n");
  }

  write(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  endInput(): void {
    this.#child.stdin.end();
  }

  /** The first line from position `from` on that the test accepts. Rejects if the program ends before that. */
  async line(accepts: (line: string) => boolean, from = 0): Promise<string> {
    const find = (): string | undefined => {
      const found = this.lines.slice(from).find(accepts);
      if (found === undefined && this.#hasEnded) {
        throw new Error(`the program ended: ${this.lines.join("\n")}\n${this.#errors}`);
      }
      return found;
    };
    return eventually(find, (found) => found !== undefined, this.#patience);
  }

  /** Waits for a text on standard error. */
  async complaint(pattern: RegExp): Promise<void> {
    const isThere = (): boolean => {
      const isSaid = pattern.test(this.#errors);
      if (!isSaid && this.#hasEnded) throw new Error(`the program ended: ${this.#errors}`);
      return isSaid;
    };
    await eventually(isThere, Boolean, this.#patience);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Waits until the program has ended by itself, and returns its exit status. */
  async ended(): Promise<number | null> {
    await eventually(() => this.#hasEnded, Boolean, this.#patience);
    return this.#child.exitCode;
  }

  /** Asks the program to end, and waits until it has. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> {
    this.#child.kill(signal);
    return this.ended();
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}

/** Runs the program `go-asker` on the client, which asks for addresses. It gets orders and returns results. */
import type { BenchLan } from "./lan.ts";
import { LineProgram } from "../../test/support/index.ts";

export class Asker {
  readonly #program: LineProgram;
  #taken = 0;

  private constructor(command: readonly string[]) {
    // An order may measure for minutes.
    this.#program = new LineProgram(command, process.env, { withinMs: 600_000 });
  }

  /** `program` is the built go-asker. It is ready when the promise resolves. */
  static async start(lan: BenchLan, program: string, ips: readonly string[]): Promise<Asker> {
    const asker = new Asker([...lan.on(lan.client), program, ...ips]);
    await asker.#answer();
    return asker;
  }

  /** The orders are listed in go-asker's main.go. Rejects with the output of the program if it ends. */
  order(text: string): Promise<Record<string, number>> {
    this.tell(text);
    return this.#answer();
  }

  tell(text: string): void {
    this.#program.write(text);
  }

  async stop(): Promise<void> {
    await this.#program.stop();
  }

  async #answer(): Promise<Record<string, number>> {
    const line = await this.#program.line(() => true, this.#taken++);
    const { order: _order, ...found } = JSON.parse(line) as Record<string, number>;
    return found;
  }
}

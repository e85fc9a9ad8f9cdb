/** Connections that stay open and busy while a test moves their address. */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { LineProgram } from "./line-program.ts";

const program = fileURLToPath(new URL("held-connections-program.ts", import.meta.url));

const running = new Set<LineProgram>();

export class HeldConnections {
  readonly #client: LineProgram;

  private constructor(client: LineProgram) {
    this.#client = client;
  }

  /** `on` is the command that starts a program on the client. Resolves when all connections are served. */
  static async open(
    on: readonly string[],
    { host, port = 80, count = 10 }: { host: string; port?: number; count?: number },
  ): Promise<HeldConnections> {
    const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
    const client = new LineProgram([...on, ...node, program, host, `${port}`, `${count}`]);
    running.add(client);
    assert.equal(await client.line(Boolean), "0", `connections to ${host} failed at once`);
    return new HeldConnections(client);
  }

  /** Ends the clients that a failed test has left. */
  static async stopAll(): Promise<void> {
    for (const client of running) await client.stop("SIGKILL");
    running.clear();
  }

  /** How many have broken. All others are served after this call. Rejects if one neither breaks nor gets an answer. */
  async broken(): Promise<number> {
    const from = this.#client.lines.length;
    this.#client.write("");
    return Number(await this.#client.line(Boolean, from));
  }

  async close(): Promise<void> {
    this.#client.endInput();
    await this.#client.ended();
  }
}

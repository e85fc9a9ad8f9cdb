/** The speaker's BGP sessions on a node, told what to announce by the test. */
import { fileURLToPath } from "node:url";
import type { PeerStatus } from "../../src/model/speaker-api/index.ts";
import type { BgpOrder, BgpReport } from "../support/bgp-edge-program.ts";
import { LineProgram } from "../support/index.ts";
import type { LogRecords } from "../support/log-records.ts";

const program = fileURLToPath(new URL("../support/bgp-edge-program.ts", import.meta.url));

const isReport = (line: string): boolean => line.startsWith('{"orders":');

export class BgpSpeaker {
  readonly #program: LineProgram;
  #orders = 0;

  /** `launcher`: the command that runs it on its node. */
  constructor(launcher: readonly string[]) {
    const command = [process.execPath, "--disable-warning=ExperimentalWarning", program];
    this.#program = new LineProgram([...launcher, ...command]);
  }

  order(order: BgpOrder): void {
    this.#orders += 1;
    this.#program.write(JSON.stringify(order));
  }

  /** Resolves when it has read the node's interfaces, and takes orders. */
  async ready(): Promise<void> {
    this.order({});
    await this.#program.line(isReport);
  }

  /** Waits until the session with a peer is as the test wants it, after all orders; fails with what it was last. */
  async until(accepts: (status: PeerStatus) => boolean, name = "tor"): Promise<PeerStatus> {
    const read = (line: string): PeerStatus | undefined => {
      const { orders, sessions } = JSON.parse(line) as BgpReport;
      return orders < this.#orders ? undefined : sessions[name];
    };
    const from = Math.max(0, this.#program.lines.findLastIndex(isReport));
    const isWanted = (line: string): boolean => {
      const status = isReport(line) ? read(line) : undefined;
      return status !== undefined && accepts(status);
    };
    return read(await this.#program.line(isWanted, from)) as PeerStatus;
  }

  established(name?: string): Promise<PeerStatus> {
    return this.until(({ state }) => state === "established", name);
  }

  establishedWithBfd(name?: string): Promise<PeerStatus> {
    return this.until(({ state, bfd }) => state === "established" && bfd === "up", name);
  }

  /** Waits for a reason why there is no session that matches, and returns it. */
  async error(pattern: RegExp, name?: string): Promise<string> {
    const { lastError = "" } = await this.until(
      (status) => pattern.test(status.lastError ?? ""),
      name,
    );
    return lastError;
  }

  get log(): LogRecords {
    return this.#program.log;
  }

  /** The lines of `/metrics`. */
  async metrics(): Promise<readonly string[]> {
    const from = this.#program.lines.length;
    this.order({ scrape: true });
    const line = await this.#program.line((line) => line.includes('"metrics":'), from);
    return ((JSON.parse(line) as BgpReport).metrics ?? "").split("\n");
  }

  /** It lives and does nothing, or goes on. */
  pause(isPaused: boolean): void {
    this.#program.signal(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    await this.#program.stop(signal);
  }
}

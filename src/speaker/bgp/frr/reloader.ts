/**
 * The files that the speaker shares with the container `reloader` of its pod. At a SIGHUP this container loads frr.conf into
 * FRR, and then writes whether FRR accepted it (FRR-16, FRR-17).
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export interface ReloadResult {
  /** Seconds since 1970. */
  readonly at: number;
  readonly hasSucceeded: boolean;
}

export class Reloader {
  readonly #configFile: string;
  readonly #pidFile: string;

  /** `env` may contain other paths, in the variables of MetalLB's manifests. */
  constructor(env: Readonly<Record<string, string | undefined>>) {
    this.#configFile = env["FRR_CONFIG_FILE"] ?? "/etc/frr_reloader/frr.conf";
    this.#pidFile = env["FRR_RELOADER_PID_FILE"] ?? "/etc/frr_reloader/reloader.pid";
  }

  /** The directory of these files, a volume that both containers mount. */
  get directory(): string {
    return dirname(this.#configFile);
  }

  /** Whether the pod has an FRR. The directory counts, as the reloader may start after the speaker and write its file then. */
  isThere(): boolean {
    return [this.directory, this.#pidFile].some((path) => existsSync(path));
  }

  /** Writes the configuration and signals the reloader. Throws if one of both fails. */
  load(text: string): void {
    // The reloader may read at any time, and half a configuration would end sessions.
    const next = `${this.#configFile}.new`;
    writeFileSync(next, text, { mode: 0o600 });
    renameSync(next, this.#configFile);
    process.kill(this.#readPid(), "SIGHUP");
  }

  /** The result of the last load; undefined if there was none. */
  lastResult(): ReloadResult | undefined {
    let text: string;
    try {
      text = readFileSync(join(this.directory, ".status"), "utf8");
    } catch {
      return undefined;
    }
    const [, at, result] = /^\s*(\d+)\s+(success|failure)\s*$/.exec(text) ?? [];
    return at === undefined ? undefined : { at: Number(at), hasSucceeded: result === "success" };
  }

  #readPid(): number {
    const text = readFileSync(this.#pidFile, "utf8").trim();
    const pid = /^\d{1,10}$/.test(text) ? Number(text) : 0;
    if (pid > 1 && pid !== process.pid) return pid;
    // In a pod without a shared process namespace this number means another process, such as the speaker itself.
    const fix = "the pod needs shareProcessNamespace: true, and the container reloader";
    throw new Error(`${this.#pidFile} names no process of the reloader, but "${text}": ${fix}`);
  }
}

/** Carries out the plan of detours (NODE-7): its timers, its turns and its tables. */
import type { ClusterServices } from "../../announce/announcing/index.ts";
import { type DetourEvent, DetourPlan } from "../../announce/detours/index.ts";
import { forgetUnanswered, KeptTable, type NetfilterProblem } from "../../platform/linux/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { tableName } from "../core/speaker-view.ts";

export interface DetourOptions {
  readonly services: ClusterServices;
  /** The number of Services with a detour. */
  readonly detoured: Metric;
  /** Called when the Services that a silent node affects have their detours, if there are any. */
  readonly onDetours: (silent: readonly string[], services: number) => void;
  readonly onFailure: (failure: NetfilterProblem) => void;
  /** The connections that went to a silent node before its detours cannot be removed. */
  readonly onStuckConnections: (error: unknown) => void;
}

const families = [4, 6] as const;

export class DetourTables {
  readonly #options: DetourOptions;
  readonly #plan: DetourPlan;
  /** In the order of `families`. */
  readonly #tables: readonly KeptTable[];
  readonly #timers = new NamedTimers((key) => this.#handle({ kind: "timer", key }));
  #nextTurn: NodeJS.Immediate | undefined;
  #isClosed = false;

  constructor(options: DetourOptions) {
    const name = tableName("detours", options.services);
    this.#options = options;
    this.#plan = new DetourPlan(options.services, name);
    this.#tables = families.map((family) => {
      const onFailure = (problem: NetfilterProblem): void => {
        this.#handle({ kind: "failed", family, problem });
        options.onFailure(problem);
      };
      return new KeptTable({ family, name, onFailure });
    });
    options.detoured.set(0);
  }

  /** Why this node makes no detours. */
  get failure(): NetfilterProblem | undefined {
    return this.#plan.failure;
  }

  setSilent(node: string, isSilent: boolean): void {
    this.#handle({ kind: "node-checked", node, isSilent });
  }

  serviceChanged(key: string): void {
    this.#handle({ kind: "service", key });
  }

  endpointsChanged(key: string): void {
    this.#handle({ kind: "endpoints", key });
  }

  close(): void {
    this.#isClosed = true;
    clearImmediate(this.#nextTurn);
    this.#timers.cancelAll();
    for (const table of this.#tables) table.close();
  }

  #handle(event: DetourEvent): void {
    if (this.#isClosed) return;
    for (const command of this.#plan.handle(event)) {
      if (command.kind === "start-timer") this.#timers.setOnce(command.key, command.ms);
      if (command.kind === "cancel-timer") this.#timers.cancel(command.key);
      if (command.kind === "write") void this.#write();
      if (command.kind === "report") {
        this.#options.onDetours(command.silent, command.services);
        forgetUnanswered(this.#plan.avoidedWays()).catch(this.#options.onStuckConnections);
      }
    }
    if (!this.#plan.needsTurn) return;
    this.#nextTurn ??= setImmediate(() => {
      this.#nextTurn = undefined;
      this.#handle({ kind: "turn" });
    });
  }

  async #write(): Promise<void> {
    const tables = families.map((family) => this.#plan.tableOf(family));
    this.#options.detoured.set(this.#plan.detouredServices);
    await Promise.all(this.#tables.map((table, index) => table.set(tables[index])));
    this.#handle({ kind: "written", tables });
  }
}

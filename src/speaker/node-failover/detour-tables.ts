/** Carries out the plan of detours (NODE-7): its timers, its turns and its tables. */
import type { ClusterServices } from "../../announce/announcing/index.ts";
import { type DetourEvent, DetourPlan } from "../../announce/detours/index.ts";
import { forgetUnanswered } from "../../platform/linux/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";
import { tableName } from "../core/speaker-view.ts";
import { FamilyTables } from "../lan/family-tables.ts";

export interface DetourOptions {
  readonly services: ClusterServices;
  /** The number of Services with a detour. */
  readonly detoured: Metric;
  /** Called when the Services that a silent node affects have their detours, if there are any. */
  readonly onDetours: (silent: readonly string[], services: number) => void;
  readonly onFailure: (failure: ProblemWithFix) => void;
  /** The connections that went to a silent node before its detours cannot be removed. */
  readonly onStuckConnections: (error: unknown) => void;
}

const families = [4, 6] as const;

export class DetourTables {
  readonly #options: DetourOptions;
  readonly #plan: DetourPlan;
  readonly #tables: FamilyTables;
  readonly #timers = new NamedTimers((key) => this.#handle({ kind: "timer", key }));
  #nextTurn: NodeJS.Immediate | undefined;
  #isClosed = false;

  constructor(options: DetourOptions) {
    const name = tableName("detours", options.services);
    this.#options = options;
    this.#plan = new DetourPlan(options.services, name);
    this.#tables = new FamilyTables({
      name,
      inherits: false,
      retry: "never",
      wanted: (family) => this.#plan.tableOf(family),
      onRefused: (family, problem) => {
        this.#handle({ kind: "failed", family, problem });
        options.onFailure(problem);
      },
    });
    options.detoured.set(0);
  }

  /** Why this node makes no detours. */
  get failure(): ProblemWithFix | undefined {
    return this.#plan.failure;
  }

  setSilent(node: string, isSilent: boolean): void {
    this.#handle({ kind: "node-checked", node, isSilent });
  }

  /** Its object or its endpoints. */
  serviceChanged(key: string): void {
    this.#handle({ kind: "service", key });
  }

  close(): void {
    this.#isClosed = true;
    clearImmediate(this.#nextTurn);
    this.#timers.cancelAll();
    this.#tables.close("leave");
  }

  #handle(event: DetourEvent): void {
    if (this.#isClosed) return;
    for (const command of this.#plan.handle(event)) {
      if (command.kind === "start-timer") this.#timers.setOnce(command.key, command.ms);
      if (command.kind === "cancel-timer") this.#timers.cancel(command.key);
      if (command.kind === "write") void this.#write();
      if (command.kind === "report") {
        this.#options.onDetours(command.silent, command.services);
        forgetUnanswered(this.#plan.detouredAddresses, this.#plan.avoidedWays()).catch(
          this.#options.onStuckConnections,
        );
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
    await Promise.all(families.map((family) => this.#tables.writeFamily(family)));
    this.#handle({ kind: "written", tables });
  }
}

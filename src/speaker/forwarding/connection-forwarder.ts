/** Carries out the plan of forwarding: its timers, probes and trials, and the writes of its tables. */
import {
  type ForwardingCommand,
  type ForwardingEvent,
  type ForwardingOptions,
  ForwardingPlan,
  type ForwardingTimer,
} from "../../announce/forwarding/index.ts";
import {
  defaultRouteOf,
  hasOriginalNftTable,
  isConntrackLoose,
  readRpFilter,
} from "../../platform/linux/index.ts";
import {
  holds,
  type Logger,
  monotonicMs,
  NamedTimers,
  within,
} from "../../platform/process/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import type { AddressAndPort, WantedTable } from "../../protocols/netfilter/index.ts";
import { tableName } from "../core/speaker-view.ts";
import { FamilyTables } from "../lan/family-tables.ts";
import { ForwardingTrials, portsToTry } from "./forwarding-trial.ts";
import { PathProver } from "./path-prover.ts";

export interface ForwarderOptions extends Omit<
  ForwardingOptions,
  "tableName" | "holds" | "kernel"
> {
  readonly logger: Logger;
  /** Called after each write, with the text for the gossip. */
  readonly onWritten: (reports: string) => void;
  readonly onShareChanged?: (service: string) => void;
}

/** Heartbeats must not wait for thousands of Services. */
const maxTurnMs = 10;

export class ConnectionForwarder {
  readonly plan: ForwardingPlan;
  readonly trials: ForwardingTrials;
  readonly tables: FamilyTables;
  readonly #committed = new Map<Family, WantedTable | undefined>();
  readonly #options: ForwarderOptions;
  readonly #provers = new Map<Family, PathProver>();
  /** Until the next change, as the search may pass all Services. */
  readonly #targets = new Map<Family, AddressAndPort>();
  readonly #timers = new NamedTimers<ForwardingTimer>((name) =>
    this.handle({ kind: "timer", name }),
  );
  readonly #rechecks = new NamedTimers((key) => this.handle({ kind: "endpoints", key }));
  #nextTurn: NodeJS.Immediate | undefined;
  /** The writes that the kernel does not have yet. */
  #writes = 0;
  /** Each is called when the kernel has a write with all ports that began later. */
  readonly #onAllPorts: (() => void)[] = [];
  #awaited: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: ForwarderOptions) {
    const name = tableName("forwarding", options.services);
    const kernel = {
      hasOriginalTable: (family: Family) => hasOriginalNftTable({ family, name }),
      isConntrackLoose,
      defaultInterfaceIndex: () => defaultRouteOf(4)?.interfaceIndex,
      rpFilter: readRpFilter,
    };
    this.#options = options;
    this.plan = new ForwardingPlan({ ...options, tableName: name, holds, kernel });
    this.tables = new FamilyTables({
      name,
      retry: "next-write",
      wanted: (family) => this.#committed.get(family),
      onLost: (family) => this.handle({ kind: "table-lost", family }),
      onRefused: (family, problem) => this.handle({ kind: "table-failed", family, problem }),
    });
    this.trials = new ForwardingTrials({
      services: options.services,
      around: () => this.plan.around,
      onResult: (family, obstacle) => this.handle({ kind: "tried", family, obstacle }),
    });
  }

  get isWritten(): boolean {
    return this.plan.isStarted && !this.#isClosed && !this.plan.needsWrite && this.#writes === 0;
  }

  /** What the election is to wait for, after the last change of the members. */
  get awaited(): Promise<void> | undefined {
    return this.#awaited;
  }

  handle(event: ForwardingEvent): void {
    if (this.#isClosed) return;
    if (event.kind !== "timer" || event.name !== "retry") this.#targets.clear();
    void this.#step(event);
    this.#schedule();
  }

  /** `isRemoved`: lasting tables end too. */
  close(isRemoved: boolean): void {
    this.#isClosed = true;
    clearImmediate(this.#nextTurn);
    this.#timers.cancelAll();
    this.#rechecks.cancelAll();
    for (const prover of this.#provers.values()) prover.close();
    this.tables.close(isRemoved ? "remove" : "leave");
  }

  /** Returns the writes that it has begun. */
  #step(event: ForwardingEvent): Promise<void>[] {
    const writes: Promise<void>[] = [];
    for (const command of this.plan.handle(event, monotonicMs())) {
      if (command.kind === "set-table") writes.push(this.#setTable(command));
      else this.#run(command);
    }
    return writes;
  }

  #setTable({ family, table }: Extract<ForwardingCommand, { kind: "set-table" }>): Promise<void> {
    this.#committed.set(family, table);
    return this.tables.writeFamily(family);
  }

  #run(command: ForwardingCommand): void {
    if (command.kind === "start-timer") this.#timers.setOnce(command.name, command.ms);
    if (command.kind === "cancel-timer") this.#timers.cancel(command.name);
    if (command.kind === "recheck") this.#rechecks.setOnce(command.key, command.ms);
    if (command.kind === "log")
      this.#options.logger[command.level]({ op: "forward", msg: command.msg });
    if (command.kind === "sweep") this.#options.onShareChanged?.(command.key);
    if (command.kind === "try") void this.trials.try(command.family);
    if (command.kind === "probe") this.#probe(command);
    if (command.kind === "write-now") this.#writeNow(command.awaitMs);
    if (command.kind === "stop-probes") {
      this.#provers.get(command.family)?.close();
      this.#provers.delete(command.family);
    }
  }

  #probe({ family, nodes, proofs }: Extract<ForwardingCommand, { kind: "probe" }>): void {
    const { nodeName } = this.#options;
    const target = () => this.#targetOf(family);
    const onChange = (): void => this.handle({ kind: "proofs" });
    const prover =
      this.#provers.get(family) ?? new PathProver({ family, nodeName, proofs, target, onChange });
    this.#provers.set(family, prover);
    prover.setNeighbors(nodes);
  }

  #targetOf(family: Family): AddressAndPort | undefined {
    const target =
      this.#targets.get(family) ??
      portsToTry(this.#options.services, this.plan.covered, family).next().value;
    if (target !== undefined) this.#targets.set(family, target);
    return target;
  }

  #schedule(): void {
    if (!this.plan.needsWrite) return;
    this.#nextTurn ??= setImmediate(() => {
      this.#nextTurn = undefined;
      this.#write(maxTurnMs);
      this.#schedule();
    });
  }

  #writeNow(awaitMs: number | undefined): void {
    this.#awaited =
      awaitMs === undefined
        ? undefined
        : within(awaitMs, new Promise<void>((resolve) => this.#onAllPorts.push(resolve)));
    this.#write(0);
  }

  #write(forPortsMs: number): void {
    void this.#step({ kind: "write-paths" });
    const endMs = monotonicMs() + forPortsMs;
    while (this.plan.hasWaitingPorts && monotonicMs() < endMs)
      void this.#step({ kind: "write-ports" });
    const hasAllPorts = !this.plan.hasWaitingPorts;
    const waiting = hasAllPorts ? this.#onAllPorts.splice(0) : [];
    this.#writes++;
    void Promise.all(this.#step({ kind: "commit" })).then(() => {
      this.#writes--;
      if (!this.#isClosed) this.#written(hasAllPorts);
      for (const resolve of waiting) resolve();
    });
  }

  #written(hadAllPorts: boolean): void {
    for (const [family, { hasAddresses }] of this.plan.tables)
      if (hasAddresses) this.#provers.get(family)?.resume();
    this.#options.onWritten(this.plan.report(hadAllPorts));
  }
}

/** A feature's table in each family. One that is lost is written again at once, and one that was refused later. */
import { KeptTable, type NetfilterProblem } from "../../platform/linux/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import type { WantedTable } from "../../protocols/netfilter/index.ts";

interface FamilyTablesOptions {
  readonly name: string;
  /** With `isAnew` it must not return the table of an earlier call. */
  readonly wanted: (family: Family, isAnew: boolean) => WantedTable | undefined;
  /** The kernel has taken or refused a write. */
  readonly onWritten: () => void;
}

const retryMs = 20_000;

export class FamilyTables {
  readonly #options: FamilyTablesOptions;
  readonly #tables = new Map<Family, KeptTable>();
  readonly #timers = new NamedTimers<"retry">(() => this.write(true));

  constructor(options: FamilyTablesOptions) {
    this.#options = options;
    const onLost = (): void => this.write(true);
    const onFailure = (): void => this.#timers.setOnce("retry", retryMs);
    for (const family of [4, 6] as const)
      this.#tables.set(
        family,
        new KeptTable({ family, name: options.name, inherits: true, onLost, onFailure }),
      );
  }

  failureOf(family: Family): NetfilterProblem | undefined {
    return this.#tables.get(family)?.failure;
  }

  /** Whether the kernel has the last table, as this process wrote it. */
  isWritten(family: Family): boolean {
    return this.#tables.get(family)?.counters !== undefined;
  }

  isLost(family: Family): boolean {
    return this.#tables.get(family)?.isLost ?? false;
  }

  write(isAnew = false): void {
    const { wanted, onWritten } = this.#options;
    const writes = Array.from(this.#tables, ([family, table]) => table.set(wanted(family, isAnew)));
    void Promise.all(writes).then(() => this.#tables.size > 0 && onWritten());
  }

  /** Resolves when the kernel has no table any more. Nothing is written after this. */
  async remove(): Promise<void> {
    const removals = Array.from(this.#tables.values(), (table) => table.set(undefined));
    this.close("leave");
    await Promise.all(removals);
  }

  close(how: "remove" | "leave"): void {
    this.#timers.cancelAll();
    for (const table of this.#tables.values()) {
      if (how === "remove") void table.set(undefined);
      table.close();
    }
    this.#tables.clear();
  }
}

/**
 * Keeps one table of nftables as its plan wants it: writes the differences, renews the lease, notices a loss, and removes
 * the table after an error, so that no outdated rule stays in force.
 *
 * It polls for a loss. While any socket subscribes to the events of nftables, the kernel holds a buffer for each rule of
 * every program's transaction: 250 MiB for 30,000 rules, which kube-proxy may write at once.
 */
import {
  removalMessages,
  type TableName,
  type WantedTable,
} from "../../protocols/netfilter/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";
import { SharedTimer } from "../process/index.ts";
import { transactionProblem } from "./netfilter-socket.ts";
import { NftConnection } from "./nft-connection.ts";

export type TableConnection = Pick<NftConnection, keyof NftConnection>;

export interface KeptTableOptions extends TableName {
  /** An earlier speaker may have left the table, which is then removed if none is wanted. */
  readonly inherits?: boolean;
  /** The kernel has refused the wanted table. Nothing is written until another one is set. */
  readonly onFailure?: (problem: ProblemWithFix) => void;
  /** Another program has removed, emptied or replaced it. Nothing is written until another one is set. */
  readonly onLost?: () => void;
  readonly connect?: (table: TableName) => TableConnection;
}

interface Kept {
  readonly wanted: WantedTable;
  /** The kernel's number of the table. Undefined: it is not there yet. */
  handle?: string;
  end?: "lost" | ProblemWithFix;
}

export class KeptTable {
  readonly #options: KeptTableOptions;
  #timers: readonly SharedTimer[] = [];
  #kept: Kept | undefined;
  #connection: TableConnection | undefined;
  /** What the kernel may have that would outlive the connection. */
  #leftover: "inherited" | "written" | undefined;
  /** The transaction that is under way, and the one that waits for it. */
  #running: Promise<void> | undefined;
  #queued: Promise<void> | undefined;
  #removal: Promise<void> = Promise.resolve();

  constructor(options: KeptTableOptions) {
    this.#options = options;
    this.#leftover = options.inherits ? "inherited" : undefined;
  }

  get failure(): ProblemWithFix | undefined {
    return this.#kept?.end === "lost" ? undefined : this.#kept?.end;
  }

  /** Whether another program has removed, emptied or replaced the table. None can change one that is not lasting. */
  get isLost(): boolean {
    const handle = this.#kept?.wanted.layout.isLasting ? this.#kept.handle : undefined;
    if (this.#connection === undefined || handle === undefined) return false;
    return this.#connection.handle() !== handle || !this.#connection.hasOriginalGuard();
  }

  /** Undefined unless the kernel has the table as this process wrote it. */
  get counters(): Pick<TableConnection, "counted" | "countedElements"> | undefined {
    return this.#kept?.handle === undefined || this.isLost ? undefined : this.#connection;
  }

  /**
   * Writes the changes of the wanted table. Another object than the last replaces the table, and undefined removes it.
   * Resolves when the kernel has the changes, or has refused them. All calls during one transaction share the next one, so a
   * slow kernel gets fewer of them (FWD-11).
   */
  set(wanted: WantedTable | undefined): Promise<void> {
    if (wanted === undefined || wanted !== this.#kept?.wanted) {
      if (!wanted?.layout.replaces) this.#remove();
      this.#stopTimers();
      this.#kept = wanted && { wanted };
      if (this.#kept) this.#startTimers(this.#kept);
    }
    return wanted ? this.#flush() : this.#removal;
  }

  /** A lasting table stays, until its lease disarms it. */
  close(): void {
    this.#disconnect();
    this.#kept = undefined;
  }

  #connect(): TableConnection {
    const { connect = (table) => new NftConnection(table) } = this.#options;
    return (this.#connection ??= connect(this.#options));
  }

  #disconnect(): void {
    this.#stopTimers();
    this.#connection?.close();
    this.#connection = undefined;
  }

  /** It does not wait for a transaction that is under way, as the process may be ending. The connection keeps the order. */
  #remove(): void {
    try {
      if (this.#leftover === "written" || (this.#leftover && this.#connect().handle()))
        this.#removal = this.#connect()
          .transact(removalMessages(this.#options))
          .catch(() => undefined);
    } catch {
      // Without a socket the table is left to its lease.
    }
    this.#leftover = undefined;
    this.#disconnect();
  }

  #flush(how: "transact" | "renew" = "transact"): Promise<void> {
    if (this.#running !== undefined) {
      return (this.#queued ??= this.#running.then(() => {
        this.#queued = undefined;
        return this.#flush();
      }));
    }
    const kept = this.#kept;
    const messages = kept && !kept.end ? kept.wanted.takeMessages() : [];
    if (kept === undefined || messages.length === 0) return Promise.resolve();
    if (kept.wanted.layout.replaces) this.#leftover = "written";
    return (this.#running = this.#transact(kept, messages, how));
  }

  async #transact(
    kept: Kept,
    messages: readonly Uint8Array[],
    how: "transact" | "renew",
  ): Promise<void> {
    const send = async (): Promise<void> => this.#connect()[how](messages);
    const error = await send().catch((refusal: unknown) => refusal);
    this.#running = undefined;
    // If it was replaced or closed meanwhile, its name may stand for another table by now.
    if (kept !== this.#kept || kept.end) return;
    if (error === undefined) kept.handle ??= this.#connect().handle() ?? "removed";
    else if (!this.#noticeLoss(kept)) {
      this.#remove();
      kept.end = transactionProblem(error);
      this.#options.onFailure?.(kept.end);
    }
  }

  #startTimers(kept: Kept): void {
    const { lease } = kept.wanted;
    if (lease === undefined) return;
    const check = (): void => {
      if (kept.handle !== undefined && this.#connection?.hasRulesetChanged())
        this.#noticeLoss(kept);
    };
    const renew = (): void => {
      if (this.#noticeLoss(kept)) return;
      kept.wanted.renewLease();
      void this.#flush("renew");
    };
    this.#timers = [
      SharedTimer.every(lease.checkMs, check),
      SharedTimer.every(lease.renewalMs, renew),
    ];
  }

  #stopTimers(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  #noticeLoss(kept: Kept): boolean {
    if (!this.isLost) return false;
    kept.end = "lost";
    this.#stopTimers();
    this.#options.onLost?.();
    return true;
  }
}

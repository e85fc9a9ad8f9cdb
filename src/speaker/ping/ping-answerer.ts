/** Answers ping for the addresses of one family. Without an address it has neither a socket nor rules. */
import { pingTableWith } from "../../announce/ping/index.ts";
import type { PingProblem } from "../../model/speaker-api/index.ts";
import { checkNetfilter, KeptTable } from "../../platform/linux/index.ts";
import type { EchoResponder } from "../../protocols/echo/index.ts";
import type { Family, IpAddress } from "../../protocols/ip/index.ts";
import type { WantedTable } from "../../protocols/netfilter/index.ts";
import { EchoSocket } from "./echo-socket.ts";

export interface AnswererOptions {
  readonly family: Family;
  readonly tableName: string;
  readonly responder: EchoResponder;
  readonly count: (result: string) => void;
  readonly onProblem: (problem: PingProblem) => void;
}

export class PingAnswerer {
  readonly #options: AnswererOptions;
  #socket: EchoSocket | undefined;
  readonly #table: KeptTable;
  #wanted: WantedTable | undefined;
  #addresses: readonly IpAddress[] = [];
  #socketProblem: PingProblem | undefined;
  #rulesProblem: PingProblem | undefined;

  constructor(options: AnswererOptions) {
    this.#options = options;
    this.#table = new KeptTable({
      family: options.family,
      name: options.tableName,
      inherits: true,
      onFailure: (problem) =>
        options.onProblem((this.#rulesProblem = { lacks: "rules", ...problem })),
      onLost: () => this.#write(undefined),
    });
    const problem = checkNetfilter();
    if (problem !== undefined) this.#rulesProblem = { lacks: "rules", ...problem };
    // A speaker that was killed has left it.
    void this.#table.set(undefined);
  }

  get hasRules(): boolean {
    return this.#rulesProblem === undefined;
  }

  get problem(): PingProblem | undefined {
    return this.#socketProblem ?? this.#rulesProblem;
  }

  setAddresses(addresses: readonly IpAddress[]): void {
    if (addresses.length === 0) return this.close();
    const { family, responder, count, onProblem } = this.#options;
    try {
      this.#socket ??= new EchoSocket(family, responder, count);
      this.#socket.setAddresses(addresses);
      this.#socketProblem = undefined;
    } catch (error) {
      this.close();
      if (this.#socketProblem === undefined)
        onProblem((this.#socketProblem = socketProblem(error)));
      return;
    }
    this.#addresses = addresses;
    if (this.hasRules) this.#write(this.#wanted);
  }

  close(): void {
    this.#socket?.close();
    this.#socket = this.#wanted = undefined;
    void this.#table.set(undefined);
  }

  #write(before: WantedTable | undefined): void {
    const { family, tableName: name } = this.#options;
    this.#wanted = pingTableWith(this.#addresses, { family, name }, before);
    void this.#table.set(this.#wanted);
  }
}

function socketProblem(error: unknown): PingProblem {
  return {
    lacks: "socket",
    problem: `the speaker has no packet socket (${(error as Error).message})`,
    fix: "give the speaker the capability NET_RAW",
  };
}

/** Writes the packet rules by which open connections go on after a planned move (CP-22). */
import { KeptTable, routeTo } from "../../platform/linux/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import {
  handoverTableName as name,
  passingTable,
  silentArpTable,
  type WantedTable,
} from "../../protocols/netfilter/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";

export class HandoverTables {
  readonly #passing: readonly (readonly [IpAddress, KeptTable])[];
  readonly #arp: KeptTable;
  readonly #last = new Map<IpAddress, WantedTable | undefined>();

  constructor(addresses: readonly IpAddress[], logger: Logger) {
    const onFailure = ({ problem, fix }: ProblemWithFix): void =>
      logger.warn({ op: "controlPlane", error: problem, fix, msg: "cannot keep open connections" });
    this.#passing = addresses.map((ip) => [
      ip,
      new KeptTable({ family: ip.family, name, onFailure }),
    ]);
    this.#arp = new KeptTable({ family: 4, isOfArp: true, name, onFailure });
  }

  /** `keeper`: the former owner's own addresses. Resolves to whether segments of any family get there. */
  async passTo(keeper: readonly string[]): Promise<boolean> {
    const neighbors = keeper.map((text) => parseAddress(text)!).filter(isNeighbor);
    const results = this.#passing.map(async ([ip, table]) => {
      const to = neighbors.find(({ family }) => family === ip.family);
      const wanted = to && passingTable(ip, to, table.failure ? undefined : this.#last.get(ip));
      this.#last.set(ip, wanted);
      await table.set(wanted);
      return to !== undefined && table.failure === undefined;
    });
    return (await Promise.all(results)).includes(true);
  }

  /** `own`: the node's addresses. Without one of IPv4 the kernel answers again. Resolves to false if the kernel refuses. */
  async silenceArp(own: readonly IpAddress[]): Promise<boolean> {
    const [address] = this.#passing.find(([{ family }]) => family === 4) ?? [];
    const sender = own.find(({ family }) => family === 4);
    await this.#arp.set(address && sender && silentArpTable(address, sender));
    return this.#arp.failure === undefined;
  }

  close(): void {
    for (const table of [this.#arp, ...this.#passing.map(([, kept]) => kept)]) table.close();
  }
}

/** A router would send the segment back, as it keeps its destination. */
function isNeighbor(ip: IpAddress): boolean {
  try {
    const route = routeTo(ip);
    return route !== undefined && route.gateway === undefined;
  } catch {
    return false;
  }
}

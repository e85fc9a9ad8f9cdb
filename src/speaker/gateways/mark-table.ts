/** The table of nftables that marks the connections of one family. It changes seldom, and is then replaced as a whole. */
import { isSameValue } from "../../base/index.ts";
import { type NetfilterProblem, NftTable, removeNftTable } from "../../platform/linux/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import { addressElement, type TableLayout, timedKeys } from "../../protocols/netfilter/index.ts";
import { gatewayRules, type MarkedNetwork } from "./gateway-rules.ts";

const renewalMs = 20_000;

export class MarkTable {
  readonly #layout: TableLayout;
  readonly #leaseMs: number;
  #table: NftTable | undefined;
  #written: unknown;
  #renewedMs = 0;

  constructor(layout: TableLayout, leaseMs: number) {
    this.#layout = layout;
    this.#leaseMs = leaseMs;
  }

  /** Also renews the lease. After a problem there is no table, and the next call tries again. */
  async write(
    networks: readonly MarkedNetwork[],
    nodes: readonly IpAddress[],
  ): Promise<NetfilterProblem | undefined> {
    const { family } = this.#layout;
    const table = (this.#table ??= new NftTable(this.#layout, () => {}));
    const isOutdated = table.isLost || !isSameValue(this.#written, [networks, nodes]);
    if (isOutdated) {
      table.reset(this.#layout);
      table.setRules(gatewayRules(family, networks));
      for (const node of nodes) table.setElement("nodes", addressElement(node));
      this.#written = [networks, nodes];
    }
    if (isOutdated || monotonicMs() - this.#renewedMs >= renewalMs) {
      table.setTimed("lease", timedKeys("lease", family), this.#leaseMs);
      this.#renewedMs = monotonicMs();
    }
    await table.commit();
    if (table.failure !== undefined) this.close();
    return table.failure;
  }

  /** The table stays in the kernel. */
  close(): void {
    this.#table?.close();
    this.#table = this.#written = undefined;
  }

  remove(): void {
    this.close();
    removeNftTable(this.#layout);
  }
}

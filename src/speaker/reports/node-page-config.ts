/** Follows the configuration for the page `/node`, so that `metallb doctor` can check a node without a kubeconfig. */
import { matchesAnySelector, type Config, type Pool } from "../../config/index.ts";
import type { ReportedConfig, ReportedPool } from "../../doctor/index.ts";
import { formatAddress, formatPrefix } from "../../ip/index.ts";
import type { Node } from "../../kube/index.ts";
import type { SpeakerObserver } from "../speaker-observer.ts";

export class NodePageConfig implements SpeakerObserver {
  readonly #nodeName: string;
  readonly #namespace: string;
  #config: Config | undefined;
  #labels: Node["metadata"]["labels"];

  constructor(nodeName: string, namespace: string) {
    this.#nodeName = nodeName;
    this.#namespace = namespace;
  }

  setConfig(config: Config): void {
    this.#config = config;
  }

  setNode(name: string, node: Node | undefined): void {
    if (name === this.#nodeName) this.#labels = node?.metadata.labels;
  }

  /** Undefined before the first configuration. Each field is copied by name, as peers have passwords. */
  show(): ReportedConfig | undefined {
    if (this.#config === undefined) return undefined;
    const { generation, pools, peers } = this.#config;
    return {
      namespace: this.#namespace,
      generation,
      pools: [...pools.values()].map((pool) => this.#showPool(pool)),
      peers: peers
        .filter(({ nodeSelectors }) => matchesAnySelector(nodeSelectors, this.#labels ?? {}))
        .map(({ name, address, vrf }) => ({
          name,
          ...(address && { address: formatAddress(address) }),
          ...(vrf && { vrf }),
        })),
    };
  }

  #showPool(pool: Pool): ReportedPool {
    return {
      name: pool.name,
      prefixes: pool.prefixes.map(formatPrefix),
      l2Advertisements: pool.l2Advertisements.map(({ name, nodes, interfaces }) => ({
        name,
        selectsNode: nodes?.has(this.#nodeName) ?? true,
        ...(interfaces && { interfaces: [...interfaces] }),
      })),
      bgpAdvertisements: pool.bgpAdvertisements.map(({ peers }) =>
        peers === undefined ? {} : { peers: [...peers] },
      ),
    };
  }
}

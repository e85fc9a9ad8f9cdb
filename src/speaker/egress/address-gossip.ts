/** Publishes the further addresses of this node, and collects those of all nodes (EGR-12). */
import {
  addressesField,
  publishedAddresses,
  addressesText,
  listedAddresses,
} from "../../announce/egress/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import type { RingOffer } from "../ring/index.ts";

type Speaker = Pick<SpeakerContext, "cluster" | "logger" | "nodeName">;

export class AddressGossip {
  readonly #speaker: Speaker;
  readonly #membership: RingOffer["membership"];
  #published: string | undefined;
  /** By node. A node keeps its addresses while its speaker is away. */
  #texts = new Map<string, string>();

  constructor(speaker: Speaker, membership: RingOffer["membership"]) {
    this.#speaker = speaker;
    this.#membership = membership;
  }

  publish(interfaces: readonly NetworkInterface[]): void {
    const { cluster, logger, nodeName } = this.#speaker;
    const { text, leftOut } = addressesText(interfaces, cluster.nodes.get(nodeName));
    if (text === this.#published) return;
    this.#published = text;
    this.#membership?.setMetaFields({ [addressesField]: text });
    if (leftOut.length === 0) return;
    const msg =
      "this node has too many addresses to tell the others: except these in metallb-ts/egress-destinations if covered pods connect to them";
    logger.warn({ op: "egress", ips: leftOut.map(formatAddress), msg });
  }

  ofAllNodes(): IpAddress[] {
    const { nodes } = this.#speaker.cluster;
    const textOf = (name: string): string =>
      this.#membership?.metaFieldOf(name, addressesField) ?? this.#texts.get(name) ?? "";
    this.#texts = new Map(nodes.keys().map((name) => [name, textOf(name)]));
    return [...nodes].flatMap(([name, node]) => [
      ...listedAddresses(node),
      ...publishedAddresses(this.#texts.get(name)!),
    ]);
  }
}

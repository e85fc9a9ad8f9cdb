/**
 * Learns that the speakers are about to be removed, and are to take their lasting rules with them (FWD-8). A speaker that
 * stops cannot ask: by then it may have lost its permissions.
 */
import { type KubeObject, resourceOf } from "../../model/kube/index.ts";
import { OptionalInformer } from "../../daemon/index.ts";
import { timestamp, timestampMs } from "../../platform/process/index.ts";
import type { SpeakerContext } from "../core/feature.ts";

/** Lasting rules count this much longer than a node keeps its addresses without its speaker. */
export const leaseMarginMs = 60_000;

const name = "metallb-ts-uninstall";
/** One that was left behind must not break the connections of later roll-outs. */
const validMs = 3_600_000;

export class UninstallNotice {
  readonly #informer: OptionalInformer<KubeObject>;
  #createdMs = -Infinity;

  constructor(
    { client, namespace, logger }: Pick<SpeakerContext, "client" | "namespace" | "logger">,
    op = "forward",
  ) {
    const configMaps = resourceOf("ConfigMap", namespace);
    this.#informer = new OptionalInformer<KubeObject>(client, configMaps, {
      logger,
      fieldSelector: `metadata.name=${name}`,
      // Helm deletes it at once, so its deletion changes nothing.
      onChange: (_key, object) => {
        if (object === undefined) return;
        this.#createdMs = timestampMs(object.metadata.creationTimestamp ?? "");
        const msg = `ConfigMap ${name}: the rules of nftables end with this speaker`;
        if (this.isGiven) logger.info({ op, msg });
      },
      onSettled: () => {},
    });
    this.#informer.start();
  }

  get isGiven(): boolean {
    return timestampMs(timestamp()) - this.#createdMs < validMs;
  }

  stop(): void {
    this.#informer.stop();
  }
}

/**
 * The last addresses of a Service, kept in an annotation of it. The status is lost when a Service is restored from a backup
 * or moved to another cluster, and it is emptied when the pool is gone. By the annotation the Service gets its address again
 * if that is free.
 */
import { lastAddressesAnnotation as annotation } from "../../model/config/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import type { Service } from "../../model/kube/index.ts";
import { readAddresses } from "./address-families.ts";
import { shownIn } from "./shown-addresses.ts";

/**
 * The addresses in the status, else those in the annotation. An annotation that cannot be read is ignored without an event.
 */
export function readLastAddresses(service: Service): {
  readonly lastAddresses?: readonly IpAddress[];
} {
  const text = shownIn(service) || service.metadata.annotations?.[annotation];
  const read = text === undefined ? undefined : readAddresses(text.split(","));
  return read?.ok === true ? { lastAddresses: read.addresses } : {};
}

/**
 * Writes the last addresses into the annotation of `changed`, which is about to replace `former`. A Service that is no
 * LoadBalancer any more loses the annotation.
 */
export function rememberAddresses(changed: Service, former: Service): Service {
  const shown = shownIn(changed) || shownIn(former) || changed.metadata.annotations?.[annotation];
  const { [annotation]: _last, ...rest } = changed.metadata.annotations ?? {};
  const isForgotten = changed.spec?.type !== "LoadBalancer" || shown === undefined;
  const annotations = isForgotten ? rest : { ...rest, [annotation]: shown };
  return { ...changed, metadata: { ...changed.metadata, annotations } };
}

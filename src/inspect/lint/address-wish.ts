/**
 * HINT-6: finds requested addresses that are no addresses. The controller would report them only after the Service is
 * applied.
 */
import { isRecord, type Json, type JsonObject } from "../../base/index.ts";
import type { Finding } from "../../model/config/index.ts";
import { formatAddress, parseAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { quoted } from "../../model/kube/index.ts";

/** `title` names the Service in findings. */
export function wishFindings(service: JsonObject, title: string): readonly Finding[] {
  return wishesOf(service).flatMap(({ path, value }) => {
    if (typeof value !== "string" || value.trim() === "" || isOneOfEach(value)) return [];
    const meant = firstOfEach(value).map(formatAddress).join(",");
    const message = `${quoted(value)} is not one address, nor one of each family`;
    const fix = `write ${meant || "an address of a pool, such as 192.0.2.10"}`;
    return [{ code: "HINT-6", severity: "warning", object: title, path, value, message, fix }];
  });
}

interface Wish {
  readonly path: string;
  readonly value: Json | undefined;
}

function wishesOf({ metadata, spec }: JsonObject): readonly Wish[] {
  const annotations = isRecord(metadata) ? metadata["annotations"] : undefined;
  const keys = ["metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs"];
  return [
    ...keys.map((key) => ({
      path: `metadata.annotations.${key}`,
      value: isRecord(annotations) ? annotations[key] : undefined,
    })),
    { path: "spec.loadBalancerIP", value: isRecord(spec) ? spec["loadBalancerIP"] : undefined },
  ];
}

function isOneOfEach(text: string): boolean {
  const addresses = text.split(",").map((one) => parseAddress(one.trim()));
  const families = new Set(addresses.map((one) => one?.family));
  return !families.has(undefined) && families.size === addresses.length;
}

/** For a prefix or range this is its first address, because a Service gets one address of each family. */
function firstOfEach(text: string): readonly IpAddress[] {
  const words = text.slice(0, 1000).match(/[\da-f.:]+/gi) ?? [];
  const addresses = words.flatMap((word) => parseAddress(word) ?? []);
  const [first] = addresses;
  const other = addresses.find(({ family }) => family !== first?.family);
  return [first, other].filter((one) => one !== undefined);
}

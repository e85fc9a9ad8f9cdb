/** The MAC addresses that metallb-ts speakers publish in the gossip. Other speakers recognise a node by them. */

import type { MacAddress } from "../../protocols/ip/index.ts";
import { type Ring, waitField, maxGossipedMacs } from "../../protocols/ring/index.ts";

/** The metadata field that holds them. It comes after `l2`, which is more important if not all fields fit. */
export const macField = "mac";

/** Each address has twelve hexadecimal digits, with commas between: 103 of the 512 bytes of a member's metadata. */
export function macsText(macs: Iterable<MacAddress>): string {
  const first = [...new Set(macs)].slice(0, maxGossipedMacs);
  return first.map((mac) => mac.replaceAll(":", "")).join(",");
}

/**
 * The value of the field `wait`: each interface by its name and the position of its MAC address in `macs`, which is the
 * text of `macsText`. Interfaces for which the metadata has no room are left out.
 */
export function interfacesText(
  interfaces: readonly { readonly name: string; readonly mac: MacAddress }[],
  macs: string,
): string {
  const positions = macs.split(",");
  const items = interfaces.flatMap(({ name, mac }) => {
    const at = positions.indexOf(mac.replaceAll(":", ""));
    return at < 0 || !/^[!-+\--~]+$/.test(name) ? [] : `${name}:${at}`;
  });
  const kept = [...new Set(items)];
  while (kept.join(",").length > maxInterfacesChars) kept.pop();
  return kept.join(",");
}

const maxInterfacesChars = 100;

/** Interface -> MAC address, from the metadata of a member. Invalid items are ignored. */
export function interfaceMacs(
  fields: ReadonlyMap<string, string>,
): ReadonlyMap<string, MacAddress> {
  const macs = macsIn(fields);
  const entries = (fields.get(waitField) ?? "").split(",").flatMap((item) => {
    const [, name, at] = /^(.+):(\d)$/.exec(item) ?? [];
    const mac = macs[Number(at)];
    return name === undefined || mac === undefined ? [] : [[name, mac] as const];
  });
  return new Map(entries);
}

/** MAC address -> node, for those of the members that publish theirs. Invalid addresses are ignored. */
export function memberMacs(
  ring: Pick<Ring, "electable" | "speakerMeta">,
  names: Iterable<string> = ring.electable(),
): ReadonlyMap<MacAddress, string> {
  const macs = new Map<MacAddress, string>();
  for (const name of names) {
    for (const mac of macsIn(ring.speakerMeta(name)?.fields)) {
      if (mac !== undefined && !macs.has(mac)) macs.set(mac, name);
    }
  }
  return macs;
}

function macsIn(fields: ReadonlyMap<string, string> | undefined): (MacAddress | undefined)[] {
  const texts = fields?.get(macField)?.split(",", maxGossipedMacs) ?? [];
  return texts.map((text) =>
    /^[0-9a-f]{12}$/.test(text) ? text.replace(/..(?!$)/g, "$&:") : undefined,
  );
}

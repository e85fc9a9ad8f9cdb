/**
 * The rules of detours (NODE-7). They choose the pod for a new connection before kube-proxy does. A port without
 * elements in the map is left to kube-proxy.
 *
 * A rule can draw a random number only from a fixed range. So there is one rule for each number of pods, and each has
 * numbers of its own: 0 for one pod, 1 and 2 for two, 3 to 5 for three. The map has address, port and number as its key.
 */
import { addressBytes, type Family, type IpAddress } from "../ip/index.ts";
import { joinAligned, machineNumber } from "./attributes.ts";
import {
  addressLengths,
  hasAnyBit,
  nft,
  type NftRule,
  packetFields,
  portBytes,
} from "./expressions.ts";
import type { SetElement, TableLayout } from "./table-messages.ts";

export const protocolNumbers = { TCP: 6, UDP: 17, SCTP: 132 } as const;

export interface AddressAndPort {
  readonly ip: IpAddress;
  readonly port: number;
}

/** A port of a Service's address. */
export interface ServedPort extends AddressAndPort {
  readonly protocol: keyof typeof protocolNumbers;
}

/** Address, protocol and port as the key of a set. */
export function portKey({ ip, protocol, port }: ServedPort): Uint8Array {
  return joinAligned(addressBytes(ip), Uint8Array.of(protocolNumbers[protocol]), portBytes(port));
}

/** A port with the pods that get its connections. */
export interface Detour extends ServedPort {
  /** Never empty. */
  readonly pods: readonly AddressAndPort[];
}

/** kube-proxy masquerades packets with this mark, and lets them through a firewall that forwards nothing else. */
const masqueradeMark = 0x4000;
export const dnatStatus = 0x20;

export function detourTable(family: Family, name: string): TableLayout {
  return {
    family,
    name,
    sets: { pods: { key: ["address", "protocol", "port", "number"], value: ["address", "port"] } },
    // The first chain that translates an address decides. kube-proxy's chains have the priorities -100 and 100.
    chains: {
      prerouting: { type: "nat", hook: "prerouting", priority: -110 },
      postrouting: { type: "nat", hook: "postrouting", priority: 110 },
    },
  };
}

const lowestNumber = (pods: number): number => (pods * (pods - 1)) / 2;

/** By chain. `podCounts` has each number of pods that a detour has. */
export function detourRules(
  family: Family,
  podCounts: Iterable<number>,
): Record<string, readonly NftRule[]> {
  const after = addressLengths[family] / 4;
  const mark = machineNumber(masqueradeMark);
  const otherMarks = machineNumber(~masqueradeMark);
  const markAt = 8;
  const choose = (pods: number): NftRule => [
    nft.field(packetFields.destination(family)),
    nft.meta("protocol", after),
    nft.field(packetFields.destinationPort, after + 1),
    // `nft` reads its own listing again only if each part of a key has a type. So the number passes through the mark.
    nft.meta("mark", markAt),
    nft.random(lowestNumber(pods), pods, after + 2),
    nft.setMark(after + 2),
    nft.meta("mark", after + 2),
    nft.setMark(markAt),
    nft.lookUp("pods"),
    nft.meta("mark", markAt),
    nft.bits(otherMarks, mark, markAt),
    nft.setMark(markAt),
    nft.dnat(family),
  ];
  // This rule counts only where kube-proxy uses another mark. Answers of pods must come back by this node.
  const masquerade = [
    nft.conntrack("status"),
    ...hasAnyBit(dnatStatus),
    nft.meta("mark"),
    ...hasAnyBit(masqueradeMark),
    nft.meta("mark"),
    nft.bits(otherMarks),
    nft.setMark(),
    nft.masquerade(),
  ];
  return { prerouting: [...podCounts].map(choose), postrouting: [masquerade] };
}

/** The elements of the map `pods`. */
export function detourElements(detour: Detour): SetElement[] {
  const { pods } = detour;
  return pods.map((pod, index) => ({
    key: joinAligned(portKey(detour), machineNumber(lowestNumber(pods.length) + index)),
    value: joinAligned(addressBytes(pod.ip), portBytes(pod.port)),
  }));
}

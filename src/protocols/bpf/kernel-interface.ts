/** The kernel's interface for programs at tc ingress: helper functions, the description of a packet, and results. */

/** Numbers of helper functions, see bpf-helpers(7). */
export const helper = {
  mapLookup: 1,
  mapUpdate: 2,
  monotonicNs: 5,
  storeBytes: 9,
  redirect: 23,
  loadBytes: 26,
  checksumDifference: 28,
  changeTail: 38,
} as const;

/** Offsets in `struct __sk_buff`, the parameter of the program. */
export const packetField = {
  type: 4,
  protocol: 16,
  vlanPresent: 20,
  vlanTci: 24,
  interfaceIndex: 40,
  data: 76,
  dataEnd: 80,
} as const;

/** Result: pass the packet on to the next program, or to the network stack. */
export const TCX_NEXT = -1;
/** `sll_pkttype` of packet(7): for another host. */
export const PACKET_OTHERHOST = 3;
/** Updates the checksum that some NICs deliver with a packet. */
export const recomputeChecksum = 1;

export const ETH_P_ARP = 0x0806;
export const ETH_P_IPV6 = 0x86dd;

/** A 16-bit number in network byte order, as a little-endian machine loads it. */
export function wire16(value: number): number {
  return ((value & 0xff) << 8) | (value >> 8);
}

/** The source ports of egress, in blocks that each belong to one node (EGR-13). All releases must agree on them. */

export type PortSpan = readonly [first: number, last: number];

/** The first nodes get the large blocks, as few clusters have pods with egress on many nodes. */
const unitsOfBlocks = [
  ...Array<number>(6).fill(16),
  ...Array<number>(12).fill(4),
  ...Array<number>(48).fill(1),
];
export const portBlockCount = unitsOfBlocks.length;

/** Those below Linux's ephemeral ports. Programs choose them for a reason, as for SIP and RTP. */
export const chosenUdpPorts: PortSpan = [1, 32_767];

const spaces = {
  TCP: { first: 1024, unit: 336 },
  UDP: { first: chosenUdpPorts[1] + 1, unit: 168 },
  /** Speakers from before the blocks forward no other datagrams. */
  olderUDP: { first: 16_384, unit: 70 },
} as const;

export function blockPorts(block: number, space: keyof typeof spaces): PortSpan {
  const { first, unit } = spaces[space];
  const start = first + unit * unitsOfBlocks.slice(0, block).reduce((sum, units) => sum + units, 0);
  return [start, start + unit * unitsOfBlocks[block]! - 1];
}

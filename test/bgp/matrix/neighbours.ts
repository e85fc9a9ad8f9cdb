/** Neighbours of one router, one for each way to have a session: all are addresses of one node, with a speaker on it. */

export interface Neighbour {
  readonly name: string;
  /** Of the node; the router knows its neighbours by it. */
  readonly address: string;
  readonly asn: number;
  readonly families: readonly (4 | 6)[];
  /** What the router has. */
  readonly password?: string;
  /** What the speaker has, where it is something else. */
  readonly speakerPassword?: string;
  /** The router drops packets that had a router between (RFC 5082). */
  readonly checksTtl?: boolean;
  readonly isMultihop?: boolean;
  readonly maxPrefixes?: number;
  readonly hasBfd?: boolean;
  readonly keepsRoutes?: boolean;
  readonly holdSeconds?: number;
}

export const routerAsn = 64513;
export const routerAddresses = { 4: "10.99.0.1", 6: "fd00:99::1" } as const;

const usual = { asn: 64512, families: [4] } as const;

export const neighbours = [
  { ...usual, name: "external", address: "10.99.0.11" },
  { ...usual, name: "internal", address: "10.99.0.12", asn: routerAsn },
  { ...usual, name: "longasn", address: "10.99.0.13", asn: 4_200_000_001 },
  { ...usual, name: "password", address: "10.99.0.14", password: "correct-horse" },
  {
    ...usual,
    name: "mistyped",
    address: "10.99.0.15",
    password: "correct-horse",
    speakerPassword: "wrong-horse",
  },
  { ...usual, name: "near", address: "10.99.0.16", checksTtl: true },
  { ...usual, name: "far", address: "10.98.0.17", isMultihop: true },
  { ...usual, name: "six", address: "fd00:99::18", families: [6] },
  { ...usual, name: "dual", address: "10.99.0.19", families: [4, 6] },
  { ...usual, name: "limited", address: "10.99.0.20", maxPrefixes: 2 },
  { ...usual, name: "watched", address: "10.99.0.21", hasBfd: true },
  { ...usual, name: "graceful", address: "10.99.0.22", keepsRoutes: true, holdSeconds: 9 },
  { ...usual, name: "brief", address: "10.99.0.23", holdSeconds: 3 },
] as const satisfies readonly Neighbour[];

export type NeighbourName = (typeof neighbours)[number]["name"];

export function neighbour(name: NeighbourName): Neighbour {
  return neighbours.find((neighbour) => neighbour.name === name) as Neighbour;
}

/** The Service address that the speaker announces to the router as this neighbour, and to nobody else. */
export function prefixOf(name: NeighbourName, family: 4 | 6 = 4): string {
  const number = neighbour(name).address.split(/[.:]/).at(-1);
  return family === 4 ? `203.0.113.${number}/32` : `2001:db8:1::${number}/128`;
}

/** BIRD in the matrix. */
import type { Bird } from "../../support/routers/index.ts";
import { type Neighbour, neighbours, routerAddresses, routerAsn } from "./neighbours.ts";
import type { RouterSetup } from "./router-setup.ts";

export const birdSetup: RouterSetup<Bird> = {
  configuration: configurationOf,
  communities: /community: \(64512,7\)\s+BGP.large_community: \(64512, 1, 2\)/,
  reset: (bird, { name }) => bird.show(`restart peer_${name}`),
  accept: (bird, neighbour, isAccepted) =>
    bird.reconfigure(configurationOf(neighbours, isAccepted ? undefined : neighbour)),
};

/** `refused`: nothing is accepted from this one. */
function configurationOf(neighbours: readonly Neighbour[], refused?: Neighbour): string {
  return `
log stderr all;
router id ${routerAddresses[4]};
# By default it waits for four minutes until all neighbours are back, before it touches the kernel.
graceful restart wait 5;
protocol device { scan time 1; }
protocol direct { ipv4; ipv6; }
protocol static { ipv4; route 10.98.0.0/24 via "eth0"; }
protocol kernel { persist; graceful restart; ipv4 { export where source = RTS_BGP; }; }
protocol kernel { persist; graceful restart; ipv6 { export where source = RTS_BGP; }; }
protocol bfd { interface "eth0" { interval 60 ms; multiplier 3; }; }
${neighbours.map((neighbour) => protocolOf(neighbour, neighbour !== refused)).join("\n")}
`;
}

function protocolOf(neighbour: Neighbour, isAccepted: boolean): string {
  const local = routerAddresses[neighbour.address.includes(":") ? 6 : 4];
  const limit =
    neighbour.maxPrefixes === undefined
      ? ""
      : ` import limit ${neighbour.maxPrefixes} action disable;`;
  const parts = [
    `local ${local} as ${routerAsn}; neighbor ${neighbour.address} as ${neighbour.asn}; passive on;`,
    "connect delay time 1; error wait time 1, 2;",
    neighbour.password && `password "${neighbour.password}";`,
    neighbour.checksTtl && "ttl security on;",
    neighbour.isMultihop && "multihop 2;",
    neighbour.hasBfd && "bfd on;",
    neighbour.keepsRoutes && "graceful restart on;",
    ...neighbour.families.map(
      (family) => `ipv${family} { import ${isAccepted ? "all" : "none"}; export none;${limit} };`,
    ),
  ];
  const isText = (part: unknown): part is string => typeof part === "string";
  return `protocol bgp peer_${neighbour.name} { ${parts.filter(isText).join(" ")} }`;
}

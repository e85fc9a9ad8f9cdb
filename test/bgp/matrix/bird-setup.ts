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
${neighbours.map((one) => protocolOf(one, one !== refused)).join("\n")}
`;
}

function protocolOf(one: Neighbour, isAccepted: boolean): string {
  const local = routerAddresses[one.address.includes(":") ? 6 : 4];
  const limit =
    one.maxPrefixes === undefined ? "" : ` import limit ${one.maxPrefixes} action disable;`;
  const parts = [
    `local ${local} as ${routerAsn}; neighbor ${one.address} as ${one.asn}; passive on;`,
    "connect delay time 1; error wait time 1, 2;",
    one.password && `password "${one.password}";`,
    one.checksTtl && "ttl security on;",
    one.isMultihop && "multihop 2;",
    one.hasBfd && "bfd on;",
    one.keepsRoutes && "graceful restart on;",
    ...one.families.map(
      (family) => `ipv${family} { import ${isAccepted ? "all" : "none"}; export none;${limit} };`,
    ),
  ];
  const isText = (part: unknown): part is string => typeof part === "string";
  return `protocol bgp peer_${one.name} { ${parts.filter(isText).join(" ")} }`;
}

/** ExaBGP in the matrix. */
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import type { RouterSetup } from "./router-setup.ts";

export const exabgpSetup: RouterSetup = {
  configuration: (neighbours) => neighbours.map(sectionOf).join("\n"),
  communities: /"community":\[\[64512,7\]\],"large-community":\[\[64512,1,2\]\]/,
};

function sectionOf(neighbour: Neighbour): string {
  const local = routerAddresses[neighbour.address.includes(":") ? 6 : 4];
  const lines = [
    `router-id ${routerAddresses[4]}; local-address ${local};`,
    `local-as ${routerAsn}; peer-as ${neighbour.asn}; passive true; listen 179;`,
    neighbour.password && `md5-password "${neighbour.password}";`,
    neighbour.checksTtl && "incoming-ttl 255;",
    `family { ${neighbour.families.map((family) => `ipv${family} unicast;`).join(" ")} }`,
    neighbour.keepsRoutes && "capability { graceful-restart 60; }",
    "api { processes [ recorder ]; neighbor-changes; receive { parsed; update; } }",
  ];
  return `neighbor ${neighbour.address} {\n  ${lines.filter((line) => typeof line === "string").join("\n  ")}\n}`;
}

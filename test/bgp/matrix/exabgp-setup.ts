/** ExaBGP in the matrix. */
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import type { RouterSetup } from "./router-setup.ts";

export const exabgpSetup: RouterSetup = {
  configuration: (neighbours) => neighbours.map(sectionOf).join("\n"),
  communities: /"community":\[\[64512,7\]\],"large-community":\[\[64512,1,2\]\]/,
};

function sectionOf(one: Neighbour): string {
  const local = routerAddresses[one.address.includes(":") ? 6 : 4];
  const lines = [
    `router-id ${routerAddresses[4]}; local-address ${local};`,
    `local-as ${routerAsn}; peer-as ${one.asn}; passive true; listen 179;`,
    one.password && `md5-password "${one.password}";`,
    one.checksTtl && "incoming-ttl 255;",
    `family { ${one.families.map((family) => `ipv${family} unicast;`).join(" ")} }`,
    one.keepsRoutes && "capability { graceful-restart 60; }",
    "api { processes [ recorder ]; neighbor-changes; receive { parsed; update; } }",
  ];
  return `neighbor ${one.address} {\n  ${lines.filter((line) => typeof line === "string").join("\n  ")}\n}`;
}

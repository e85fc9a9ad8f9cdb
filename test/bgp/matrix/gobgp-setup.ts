/** GoBGP in the matrix. */
import type { Gobgp } from "../../support/routers/index.ts";
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import type { RouterSetup } from "./router-setup.ts";

export const gobgpSetup: RouterSetup<Gobgp> = {
  configuration: configurationOf,
  communities: /Communities: 64512:7\} \{LargeCommunity: \[ 64512:1:2\]/,
  reset: (gobgp, { address }) => gobgp.show(`neighbor ${address} reset`),
};

function configurationOf(neighbours: readonly Neighbour[]): string {
  const addresses = Object.values(routerAddresses).map((address) => `"${address}"`);
  return `
[global.config]
  as = ${routerAsn}
  router-id = "${routerAddresses[4]}"
  local-address-list = [${addresses.join(", ")}]
${neighbours.map(tablesOf).join("\n")}`;
}

function tablesOf(neighbour: Neighbour): string {
  return `
[[neighbors]]
  [neighbors.config]
    neighbor-address = "${neighbour.address}"
    peer-as = ${neighbour.asn}
    auth-password = "${neighbour.password ?? ""}"
  [neighbors.transport.config]
    passive-mode = true
  [neighbors.timers.config]
    idle-hold-time-after-reset = 1
  [neighbors.ttl-security.config]
    enabled = ${neighbour.checksTtl === true}
    ttl-min = 255
  [neighbors.ebgp-multihop.config]
    enabled = ${neighbour.isMultihop === true}
    multihop-ttl = 2
  [neighbors.graceful-restart.config]
    enabled = ${neighbour.keepsRoutes === true}
    restart-time = 60
${neighbour.families.map((family) => familyTableOf(family, neighbour)).join("\n")}`;
}

function familyTableOf(family: 4 | 6, { maxPrefixes = 0, keepsRoutes }: Neighbour): string {
  return `  [[neighbors.afi-safis]]
    [neighbors.afi-safis.config]
      afi-safi-name = "ipv${family}-unicast"
    [neighbors.afi-safis.mp-graceful-restart.config]
      enabled = ${keepsRoutes === true}
    [neighbors.afi-safis.prefix-limit.config]
      max-prefixes = ${maxPrefixes}`;
}

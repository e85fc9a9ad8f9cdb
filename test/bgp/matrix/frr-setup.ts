/** FRR in the matrix. */
import type { Frr } from "../../support/routers/index.ts";
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import type { RouterSetup } from "./router-setup.ts";

export const frrSetup: RouterSetup<Frr> = {
  configuration: configurationOf,
  communities: /"community":\{"string":"64512:7".*"largeCommunity":\{"string":"64512:1:2"/,
  reset: (frr, { address }) => frr.show(`clear bgp ${address}`),
  accept: (frr, { address }, isAccepted) =>
    frr.configure(
      "ip prefix-list nothing deny any",
      `router bgp ${routerAsn}`,
      "address-family ipv4 unicast",
      `${isAccepted ? "no " : ""}neighbor ${address} prefix-list nothing in`,
    ),
};

function configurationOf(neighbours: readonly Neighbour[]): string {
  return `
bfd
 profile quick
  transmit-interval 60
  receive-interval 60
router bgp ${routerAsn}
 bgp router-id ${routerAddresses[4]}
 bgp log-neighbor-changes
 bgp graceful-restart preserve-fw-state
 no bgp ebgp-requires-policy
 no bgp default ipv4-unicast
${neighbours.map(linesOf).join("\n")}
 address-family ipv4 unicast
${neighbours
  .filter(({ families }) => families.includes(4))
  .map(familyLinesOf)
  .join("\n")}
 exit-address-family
 address-family ipv6 unicast
${neighbours
  .filter(({ families }) => families.includes(6))
  .map(familyLinesOf)
  .join("\n")}
 exit-address-family`;
}

function linesOf(neighbour: Neighbour): string {
  const words = [
    `remote-as ${neighbour.asn}`,
    "passive",
    neighbour.password && `password ${neighbour.password}`,
    neighbour.checksTtl && "ttl-security hops 1",
    neighbour.isMultihop && "ebgp-multihop 2",
    neighbour.hasBfd && "bfd profile quick",
    neighbour.keepsRoutes && "graceful-restart",
  ];
  const isText = (word: unknown): word is string => typeof word === "string";
  return words
    .filter(isText)
    .map((word) => ` neighbor ${neighbour.address} ${word}`)
    .join("\n");
}

function familyLinesOf({ address, maxPrefixes }: Neighbour): string {
  const limit =
    maxPrefixes === undefined ? "" : `\n  neighbor ${address} maximum-prefix ${maxPrefixes}`;
  return `  neighbor ${address} activate${limit}`;
}

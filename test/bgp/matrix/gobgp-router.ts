/** GoBGP. Without FRR's zebra it keeps routes to itself: its table is what it is asked for. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../support/eventually.ts";
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import { MatrixRouter } from "./router.ts";

export class GobgpRouter extends MatrixRouter {
  override readonly forwards = false;
  readonly communities = /Communities: 64512:7\} \{LargeCommunity: \[ 64512:1:2\]/;

  async startBgp(neighbours: readonly Neighbour[]): Promise<void> {
    const file = join(this.folder, "gobgpd.conf");
    writeFileSync(file, configurationOf(neighbours));
    this.run([
      "gobgpd",
      "-t",
      "toml",
      "-f",
      file,
      "--pprof-disable",
      "--api-hosts",
      "127.0.0.1:50051",
    ]);
    await eventually(async () => {
      const text = await this.ask(["gobgp", "neighbor"]);
      if (!text.includes(neighbours.at(-1)?.address ?? "")) throw new Error(text);
    });
  }

  async route(prefix: string): Promise<string | undefined> {
    const family = prefix.includes(":") ? "ipv6" : "ipv4";
    const text = await this.ask(["gobgp", "global", "rib", "-a", family, prefix]);
    return text.includes("*>") ? text : undefined;
  }

  async reset({ address }: Neighbour): Promise<void> {
    await this.ask(["gobgp", "neighbor", address, "reset"]);
  }

  accept(): Promise<void> {
    throw new Error("GoBGP asks nobody for routes again: it keeps those that it refuses");
  }
}

function configurationOf(neighbours: readonly Neighbour[]): string {
  const addresses = Object.values(routerAddresses).map((address) => `"${address}"`);
  return `
[global.config]
  as = ${routerAsn}
  router-id = "${routerAddresses[4]}"
  local-address-list = [${addresses.join(", ")}]
${neighbours.map(tablesOf).join("\n")}`;
}

function tablesOf(one: Neighbour): string {
  return `
[[neighbors]]
  [neighbors.config]
    neighbor-address = "${one.address}"
    peer-as = ${one.asn}
    auth-password = "${one.password ?? ""}"
  [neighbors.transport.config]
    passive-mode = true
  [neighbors.timers.config]
    idle-hold-time-after-reset = 1
  [neighbors.ttl-security.config]
    enabled = ${one.checksTtl === true}
    ttl-min = 255
  [neighbors.ebgp-multihop.config]
    enabled = ${one.isMultihop === true}
    multihop-ttl = 2
  [neighbors.graceful-restart.config]
    enabled = ${one.keepsRoutes === true}
    restart-time = 60
${one.families.map((family) => familyTableOf(family, one)).join("\n")}`;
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

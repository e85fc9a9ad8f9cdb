/** FRR: zebra and bfdd beside the program that speaks BGP, so that its routes are in the kernel too. */
import assert from "node:assert/strict";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../support/eventually.ts";
import { type Neighbour, routerAddresses, routerAsn } from "./neighbours.ts";
import { MatrixRouter } from "./router.ts";

const programs = "/usr/lib/frr";

export class FrrRouter extends MatrixRouter {
  readonly communities = /Community: 64512:7\s+Large Community: 64512:1:2\s/;

  override async start(neighbours: readonly Neighbour[]): Promise<void> {
    // The programs give up root's rights.
    chmodSync(this.folder, 0o777);
    this.#daemon("zebra", "");
    await eventually(() => existsSync(join(this.folder, "zserv")), Boolean);
    // FRR 10 has no such socket any more.
    const hasControl = (await this.ask([join(programs, "bfdd"), "--help"])).includes("--bfdctl");
    const control = hasControl ? ["--bfdctl", join(this.folder, "bfdd.sock")] : [];
    this.#daemon("bfdd", quickBfd, ...control);
    // zebra drops what bgpd asks of a bfdd that has not connected yet.
    await eventually(async () =>
      assert.match(await this.#show("show zebra client summary"), /^bfd\b/m),
    );
    await this.startBgp(neighbours);
  }

  async startBgp(neighbours: readonly Neighbour[]): Promise<void> {
    this.#daemon("bgpd", configurationOf(neighbours));
    await eventually(() => this.#show("show bgp summary json"));
  }

  #daemon(name: string, configuration: string, ...more: string[]): void {
    const file = join(this.folder, `${name}.conf`);
    // Without its mgmtd, which nothing here needs, zebra of FRR 10 complains a thousand times.
    const level = name === "zebra" ? "critical" : "debugging";
    writeFileSync(file, `log stdout ${level}\n${configuration}\n`);
    const places = ["--vty_socket", this.folder, "-z", join(this.folder, "zserv")];
    const files = ["-f", file, "-i", join(this.folder, `${name}.pid`)];
    this.run([join(programs, name), ...places, ...files, "-A", "127.0.0.1", "-P", "0", ...more]);
  }

  #show(...commands: string[]): Promise<string> {
    const words = commands.flatMap((command) => ["-c", command]);
    return this.ask(["vtysh", "--vty_socket", this.folder, ...words]);
  }

  async route(prefix: string): Promise<string | undefined> {
    const family = prefix.includes(":") ? "ipv6" : "ipv4";
    const text = await this.#show(`show bgp ${family} unicast ${prefix}`);
    return text.includes("best") ? text : undefined;
  }

  async reset({ address }: Neighbour): Promise<void> {
    await this.#show(`clear bgp ${address}`);
  }

  async accept({ address }: Neighbour, isAccepted: boolean): Promise<void> {
    const line = `neighbor ${address} prefix-list nothing in`;
    await this.#show(
      "configure terminal",
      "ip prefix-list nothing deny any",
      `router bgp ${routerAsn}`,
      "address-family ipv4 unicast",
      isAccepted ? `no ${line}` : line,
    );
  }
}

const quickBfd = `
bfd
 profile quick
  transmit-interval 60
  receive-interval 60`;

function configurationOf(neighbours: readonly Neighbour[]): string {
  return `
router bgp ${routerAsn}
 bgp router-id ${routerAddresses[4]}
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

function linesOf(one: Neighbour): string {
  const words = [
    `remote-as ${one.asn}`,
    "passive",
    one.password && `password ${one.password}`,
    one.checksTtl && "ttl-security hops 1",
    one.isMultihop && "ebgp-multihop 2",
    one.hasBfd && "bfd profile quick",
    one.keepsRoutes && "graceful-restart",
  ];
  const isText = (word: unknown): word is string => typeof word === "string";
  return words
    .filter(isText)
    .map((word) => ` neighbor ${one.address} ${word}`)
    .join("\n");
}

function familyLinesOf({ address, maxPrefixes }: Neighbour): string {
  const limit =
    maxPrefixes === undefined ? "" : `\n  neighbor ${address} maximum-prefix ${maxPrefixes}`;
  return `  neighbor ${address} activate${limit}`;
}

/** FRR: zebra and bfdd beside bgpd, so that it has BFD, and its routes are in the kernel too. */
import assert from "node:assert/strict";
import { FrrShell } from "./frr-shell.ts";
import { Router, type RouterRoute } from "./router.ts";

type Daemon = "zebra" | "bfdd" | "bgpd";

/** What tests read of a BGP neighbour. */
export interface FrrNeighbour {
  readonly bgpState: string;
  readonly connectionsEstablished: number;
  readonly messageStats: Readonly<Record<"opensSent" | "opensRecv" | "updatesRecv", number>>;
}

/** What `show bfd peers` and its counters say of one session. */
export type FrrBfdPeer = Readonly<Record<string, number>>;

interface Path {
  readonly nexthops: readonly { readonly ip: string }[];
  readonly bestpath?: { readonly overall?: boolean };
}

/** Where FRR's own tools look for the daemons. */
const sockets = "/run/frr";
/** The section `bfd` of a configuration. */
const bfdSection = /^bfd\n(?: .*\n?)*/m;

export class Frr extends Router {
  protected readonly bgpDaemon = "bgpd";
  readonly forwards = true;

  override async start(configuration: string): Promise<void> {
    this.host.write("/etc/frr/vtysh.conf", "service integrated-vtysh-config\n");
    // Without its mgmtd, which nothing here needs, zebra of FRR 10 complains a thousand times.
    await this.#startDaemon("zebra", "log stdout critical");
    await this.expect(() => this.#ask("zebra", "show zebra client summary"));
    await this.#startDaemon("bfdd", `log stdout\n${bfdSection.exec(configuration)?.[0] ?? ""}`);
    // bgpd asks for its BFD sessions through zebra, which drops the request if bfdd is not there yet.
    await this.#expectClient("bfd");
    this.prioritize("bfdd");
    await this.startBgp(configuration);
  }

  async startBgp(configuration: string): Promise<void> {
    await this.#startDaemon("bgpd", `log stdout\n${configuration.replace(bfdSection, "")}`);
    await this.#expectClient("bgp");
    // It responds only after it has read its configuration.
    await this.expect(() => this.json("show bgp summary"));
    if (!/^router bgp /m.test(configuration)) return;
    await this.expectListener();
    await this.#expectInterfaces();
  }

  #startDaemon(name: Daemon, configuration: string): Promise<void> {
    const file = `${sockets}/${name}.conf`;
    this.host.write(file, `${configuration}\n`);
    const options = ["--vty_socket", sockets, "-f", file, "-A", "127.0.0.1", "-P", "0"];
    return this.host.startDaemon(name, [`/usr/lib/frr/${name}`, ...options]);
  }

  #expectClient(name: string): Promise<void> {
    return this.expect(async () => {
      const clients = await this.#ask("zebra", "show zebra client summary");
      assert.match(clients, new RegExp(`^${name}\\b`, "m"));
    });
  }

  /** bgpd closes connections unread until zebra has told it the addresses of the interfaces. */
  #expectInterfaces(): Promise<void> {
    return this.expect(async () => {
      const known = await this.show("show bgp martian next-hop");
      const all = (await this.#ask("zebra", "show interface brief")).split(/^(?=\S)/m);
      const interfaces = all.filter((line) => /^(?!lo )\S+ +up /.test(line)).join("");
      for (const [, address] of interfaces.matchAll(/ (?!fe80:)([\d.:a-f]+)\/\d+$/gm)) {
        assert.ok(known.includes(`addr: ${address},`), `bgpd does not know ${address}: ${known}`);
      }
    });
  }

  /** A connection to one daemon that stays open, for benchmarks. */
  shell(daemon: Daemon): Promise<FrrShell> {
    return FrrShell.open(this.host.path(`${sockets}/${daemon}.vty`));
  }

  async #ask(daemon: Daemon, command: string): Promise<string> {
    const shell = await this.shell(daemon);
    return shell.ask(command).finally(() => shell.close());
  }

  #vtysh(commands: readonly string[]): Promise<string> {
    const words = commands.flatMap((command) => ["-c", command]);
    return this.host.run(["vtysh", "--vty_socket", sockets, ...words]);
  }

  /** What a command of an operator prints. */
  show(command: string): Promise<string> {
    if (/^(show|clear) bgp /.test(command)) return this.#ask("bgpd", command);
    return command.startsWith("show bfd ") ? this.#ask("bfdd", command) : this.#vtysh([command]);
  }

  async json<T>(command: string): Promise<T> {
    return JSON.parse(await this.show(`${command} json`)) as T;
  }

  /** Lines of configuration, as an operator types them. */
  async configure(...lines: readonly string[]): Promise<void> {
    await this.#vtysh(["configure terminal", ...lines]);
  }

  async route(prefix: string): Promise<RouterRoute | undefined> {
    const family = prefix.includes(":") ? "ipv6" : "ipv4";
    const route = await this.json<{ paths?: Path[] }>(`show bgp ${family} unicast ${prefix}`);
    const { paths = [] } = route;
    if (paths.length === 0) return undefined;
    return {
      nextHops: paths.flatMap(({ nexthops }) => nexthops.map(({ ip }) => ip)),
      isUsed: paths.some(({ bestpath }) => bestpath?.overall === true),
      text: JSON.stringify(route),
    };
  }

  async neighbour(address: string): Promise<FrrNeighbour> {
    const found = await this.json<Record<string, FrrNeighbour>>(`show bgp neighbors ${address}`);
    assert.ok(found[address], `the router has no neighbour ${address}`);
    return found[address];
  }

  /** How often a session with the neighbour has come up. */
  async sessionCount(address: string): Promise<number> {
    return (await this.neighbour(address)).connectionsEstablished;
  }

  /** The timers and counters of the BFD session with a neighbour. */
  async bfd(address: string): Promise<FrrBfdPeer> {
    const read = async (command: string): Promise<object> => {
      const found = (await this.json<{ peer: string }[]>(command)).find(
        (session) => session.peer === address,
      );
      assert.ok(found, `the router has no BFD with ${address}`);
      return found;
    };
    return { ...(await read("show bfd peers")), ...(await read("show bfd peers counters")) };
  }

  protected async established(): Promise<readonly string[]> {
    const all = Object.entries(await this.json<Record<string, FrrNeighbour>>("show bgp neighbors"));
    return all.flatMap(([address, { bgpState }]) => (bgpState === "Established" ? address : []));
  }

  protected override async bfdUp(): Promise<readonly string[]> {
    const all = await this.json<{ peer: string; status: string }[]>("show bfd peers");
    return all.flatMap(({ peer, status }) => (status === "up" ? peer : []));
  }
}

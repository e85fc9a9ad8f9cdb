/** Real routers for tests, each in the far end of a cable with an empty place for its files. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "../support/eventually.ts";
import { type CabledNamespaces, LineProgram } from "../support/index.ts";

const frrFolder = "/usr/lib/frr";

export interface Router {
  /** A route of the router's table: with what it came, or undefined. */
  route(prefix: string): RouterRoute | undefined;
  stop(): Promise<void>;
}

export interface RouterRoute {
  readonly nextHops: readonly string[];
  readonly text: string;
}

/** How a command runs at one end of a cable. */
type Wire = Pick<CabledNamespaces, "at">;
type End = Parameters<Wire["at"]>[0];

/** FRR with zebra, so that its routes are in the kernel too. */
export class Frr implements Router {
  readonly #wire: Wire;
  readonly #folder = mkdtempSync(join(tmpdir(), "frr-"));
  readonly #programs: LineProgram[] = [];
  readonly #end: End;

  private constructor(wire: Wire, end: End) {
    this.#wire = wire;
    this.#end = end;
  }

  /** Its `vtysh` and `frr-reload.py` find it there. */
  get folder(): string {
    return this.#folder;
  }

  static async start(wire: Wire, configuration: string, end: End = "client"): Promise<Frr> {
    const frr = new Frr(wire, end);
    frr.#run("zebra", "");
    await eventually(() => existsSync(join(frr.#folder, "zserv")), Boolean);
    frr.#run("bfdd", "");
    // bgpd asks for its BFD sessions through zebra, which drops the request if bfdd is not there yet.
    await eventually(() => assert.match(frr.show("show zebra client summary"), /^bfd /m));
    frr.#run("bgpd", configuration);
    await eventually(() => assert.match(frr.show("show bgp summary json"), /^\{/));
    return frr;
  }

  #run(daemon: string, configuration: string): void {
    const file = join(this.#folder, `${daemon}.conf`);
    const folder = this.#folder;
    // To a file: a pipe can fill up while this process waits for vtysh, which waits for the daemon.
    writeFileSync(file, `log file ${folder}/${daemon}.log\n${configuration}\n`);
    // Its daemons give up root's rights.
    execFileSync("chown", ["-R", "frr:frr", folder]);
    const words = `--vty_socket ${folder} -z ${folder}/zserv -A 127.0.0.1 -P 0`;
    const command = [join(frrFolder, daemon), ...words.split(" ")];
    const files = ["-f", file, "-i", join(folder, `${daemon}.pid`)];
    const more = daemon === "bfdd" ? ["--bfdctl", join(folder, "bfdd.sock")] : [];
    this.#programs.push(new LineProgram(this.#wire.at(this.#end, [...command, ...files, ...more])));
  }

  /** Lines of configuration, as an operator types them. */
  configure(...lines: string[]): void {
    this.show("configure terminal", ...lines);
  }

  /** `bgpd` lives and does nothing, as a router that hangs; or goes on. */
  pause(isPaused: boolean): void {
    this.#programs.at(-1)?.signal(isPaused ? "SIGSTOP" : "SIGCONT");
  }

  /** What a command of `vtysh` prints. */
  show(...commands: string[]): string {
    const words = commands.flatMap((command) => ["-c", command]);
    const [program = "", ...rest] = this.#wire.at(this.#end, [
      "vtysh",
      "--vty_socket",
      this.#folder,
      ...words,
    ]);
    return execFileSync(program, rest, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  }

  route(prefix: string): RouterRoute | undefined {
    const family = prefix.includes(":") ? "ipv6" : "ipv4";
    const text = this.show(`show bgp ${family} unicast ${prefix} json`);
    const { paths = [] } = JSON.parse(text) as {
      paths?: { nexthops: { ip: string }[]; valid?: boolean }[];
    };
    const nextHops = paths.flatMap(({ nexthops }) => nexthops.map(({ ip }) => ip));
    return paths.length === 0 ? undefined : { nextHops, text };
  }

  async stop(): Promise<void> {
    for (const program of this.#programs.toReversed()) await program.stop("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** BIRD 2; its routes are in the kernel too. */
export class Bird implements Router {
  readonly #wire: Wire;
  readonly #folder = mkdtempSync(join(tmpdir(), "bird-"));
  readonly #program: LineProgram;

  private constructor(wire: Wire, configuration: string) {
    this.#wire = wire;
    const file = join(this.#folder, "bird.conf");
    writeFileSync(file, configuration);
    const command = ["bird", "-f", "-c", file, "-s", this.#control, "-P", `${file}.pid`];
    this.#program = new LineProgram(wire.at("client", command));
  }

  get #control(): string {
    return join(this.#folder, "control");
  }

  static async start(wire: Wire, configuration: string): Promise<Bird> {
    const bird = new Bird(wire, configuration);
    await eventually(() => existsSync(bird.#control), Boolean);
    return bird;
  }

  show(command: string): string {
    const [program = "", ...rest] = this.#wire.at("client", ["birdc", "-s", this.#control]);
    return execFileSync(program, [...rest, ...command.split(" ")], { encoding: "utf8" });
  }

  route(prefix: string): RouterRoute | undefined {
    const text = this.show(`show route ${prefix} all`);
    const nextHops = [...text.matchAll(/BGP\.next_hop: (\S+)/g)].map(([, hop]) => hop ?? "");
    return nextHops.length === 0 ? undefined : { nextHops, text };
  }

  async stop(): Promise<void> {
    await this.#program.stop("SIGKILL");
    rmSync(this.#folder, { recursive: true });
  }
}

/** Who sends routes to a router: the speaker's BGP, that of MetalLB, GoBGP and FRR, each with one session. */
import { existsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { startRouter } from "../../test/support/routers/index.ts";
import { type CabledHosts, LineProgram } from "../../test/support/index.ts";
import { builtGoProgram } from "../../tools/go-programs.ts";
import { buildGoProgram } from "../../tools/own-go-program.ts";
import { bundleSender } from "./bgp-sender-bundle.ts";

export const routerAddress = "10.99.0.1";
export const nodeAddress = "10.99.0.10";

export interface RunningSender {
  readonly pid: number;
  /** So many prefixes the router is to have from now on. */
  readonly setCount?: (count: number) => void;
  stop(): Promise<void>;
}

export interface Sender {
  readonly who: string;
  /** With so many prefixes before the router takes a session. Without `setCount` they stay as many. */
  start(wire: CabledHosts, count: number): Promise<RunningSender>;
}

const ownProgram = join(import.meta.dirname, "bgp-sender-program.ts");

const bundles = new Map<string, Promise<readonly string[]>>();

async function commandOf(program: string, words: readonly string[]): Promise<readonly string[]> {
  if (!program.endsWith(".ts")) return [program, ...words];
  if (!bundles.has(program)) bundles.set(program, bundleSender(program));
  return [...(await bundles.get(program)!), ...words];
}

/** The senders of these names. What is missing is built, before the network becomes private. */
export function senders(names: readonly string[]): readonly Sender[] {
  const makers: Readonly<Record<string, () => Sender>> = {
    ours: () => byLines("ours", [ownProgram, routerAddress]),
    "metallb-0.16.1": () => {
      return byLines("metallb-0.16.1", [
        buildGoProgram("bench/rigs/go-bgp"),
        "-peer",
        routerAddress,
      ]);
    },
    gobgp: () => {
      const program = builtGoProgram("gobgpd");
      return { who: "gobgp", start: (wire, count) => startGoBgp(wire, program, count) };
    },
    frr: () => ({ who: "frr", start: startFrr }),
  };
  return names.map((name) => {
    if (name.startsWith("at:")) return byLines(name, [senderOf(name.slice(3)), routerAddress]);
    const make = makers[name];
    if (make === undefined) {
      throw new Error(`--who: unknown "${name}"; one or more of ${Object.keys(makers).join()}`);
    }
    return make();
  });
}

/** The program of another checkout, which may be older than the directory of rigs. */
function senderOf(checkout: string): string {
  const paths = ["bench/rigs/bgp-sender-program.ts", "bench/lib-bgp-sender-program.ts"];
  const found = paths.map((path) => join(checkout, path)).find((path) => existsSync(path));
  if (found === undefined) throw new Error(`--who: ${checkout} has no ${paths[0]}`);
  return found;
}

/** Senders with sessions to so many routers, which have consecutive addresses. */
export function manySessions(
  names: readonly string[],
  first: string,
  routers: number,
): readonly Sender[] {
  const count = String(routers);
  return names.map((name) => {
    if (name === "ours") return byLines(name, [ownProgram, first, count]);
    if (name.startsWith("at:")) return byLines(name, [senderOf(name.slice(3)), first, count]);
    if (name !== "metallb-0.16.1") {
      throw new Error(`--who: unknown "${name}"; one or more of ours,metallb-0.16.1,at:DIRECTORY`);
    }
    return byLines(name, [buildGoProgram("bench/rigs/go-bgp"), "-peer", first, "-peers", count]);
  });
}

/** A program that reads the number of prefixes from its input. */
function byLines(who: string, [file = "", ...words]: readonly string[]): Sender {
  return {
    who,
    start: async (wire, count) => {
      const program = new LineProgram(wire.on("node", await commandOf(file, words)));
      const setCount = (wanted: number): void => program.write(String(wanted));
      setCount(count);
      return { pid: program.pid, setCount, stop: async () => void (await program.stop("SIGKILL")) };
    },
  };
}

const goBgpConfig = `
[global.config]
  as = 64512
  router-id = "${nodeAddress}"
[[neighbors]]
  [neighbors.config]
    neighbor-address = "${routerAddress}"
    peer-as = 64513
[[neighbors]]
  [neighbors.config]
    neighbor-address = "${nodeAddress}"
    peer-as = 64512
  [neighbors.transport.config]
    passive-mode = true
`;

/** It has its routes from a session with our sender, as its own command line takes one at a time. */
async function startGoBgp(
  wire: CabledHosts,
  command: string,
  count: number,
): Promise<RunningSender> {
  const file = join(tmpdir(), "gobgp.toml");
  writeFileSync(file, goBgpConfig);
  const program = new LineProgram(
    wire.on("node", [command, "-t", "toml", "-f", file, "--pprof-disable"]),
  );
  const words = [nodeAddress, "1", "64512", "10.99.0.9"];
  const feeder = new LineProgram(wire.on("node", await commandOf(ownProgram, words)));
  feeder.write(String(count));
  await pause(3000);
  return {
    pid: program.pid,
    stop: async () => {
      await feeder.stop("SIGKILL");
      await program.stop("SIGKILL");
    },
  };
}

async function startFrr(wire: CabledHosts, count: number): Promise<RunningSender> {
  const networks = Array.from({ length: count }, (_, at) => {
    return `  network 198.${18 + (at >> 16)}.${(at >> 8) & 255}.${at & 255}/32`;
  });
  const configuration = `
router bgp 64512
 bgp router-id ${nodeAddress}
 no bgp ebgp-requires-policy
 no bgp network import-check
 neighbor ${routerAddress} remote-as 64513
 neighbor ${routerAddress} timers connect 1
 address-family ipv4 unicast
${networks.join("\n")}
 exit-address-family
`;
  const frr = await startRouter("frr", { launcher: wire.on("node"), configuration });
  return { pid: frr.host.pidOf("bgpd"), stop: () => frr.stop() };
}

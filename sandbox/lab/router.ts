/** A router for the lab's LAN that speaks BGP with its nodes: a real one where one is installed, else a small one of our own. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Lab } from "./lab.ts";
import { home, ownProgram } from "./own-files.ts";
import { router, routerPlan, type Topology } from "./topology.ts";

export const routerAsn = 64_513;
export const nodesAsn = 64_512;

const frr = "/usr/lib/frr";

/** Whether a program is on this machine and can run in the lab. */
const canRun = {
  bird: (): boolean => spawnSync("sh", ["-c", "command -v bird"]).status === 0,
  // Its programs want to be another user.
  frr: (): boolean => existsSync(join(frr, "bgpd")) && process.getuid?.() === 0,
};

/** Connects the router and a visitor behind it, and starts the first program that can be the router. Returns what that is. */
export async function startRouter(lab: Lab, { bird, frr: isFrr } = canRun): Promise<string> {
  await lab.addNetwork(routerPlan(lab.topology));
  const directory = join(lab.stateDir, "router");
  mkdirSync(directory, { recursive: true });
  if (bird()) {
    const file = join(directory, "bird.conf");
    writeFileSync(file, birdConfiguration(lab.topology));
    start(lab, ["bird", "-f", "-c", file, "-s", join(directory, "control"), "-P", `${file}.pid`]);
    return "BIRD";
  }
  if (isFrr()) {
    // Its programs give up root's permissions, and their own user cannot read the lab's directory.
    const script = 'install -d -o frr -g frr /run/frr; printf %s "$1" > /run/frr/bgpd.conf';
    await lab.run("lan", ["sh", "-ec", script, "sh", frrConfiguration(lab.topology)]);
    for (const [name, file] of [
      ["zebra", "/dev/null"],
      ["bgpd", "/run/frr/bgpd.conf"],
    ] as const) {
      start(lab, [join(frr, name), "-f", file, "-A", "127.0.0.1", "-P", "0"]);
    }
    return "FRR";
  }
  const program = join(home, ownProgram("lab-router"));
  const node = [process.execPath, "--disable-warning=ExperimentalWarning", program];
  start(lab, [...node, router.address, String(routerAsn)]);
  return "a small program of metallb-ts, as neither BIRD nor FRR can run here";
}

/** It ends with the lab. */
function start(lab: Lab, argv: readonly string[]): void {
  const log = openSync(join(lab.stateDir, "router.log"), "a");
  lab.spawn(router.name, argv, { stdio: ["ignore", log, log] }).unref();
}

function birdConfiguration({ nodes }: Topology): string {
  const sessions = nodes.map(
    ({ name, address }) => `protocol bgp ${name} {
  local ${router.address} as ${routerAsn}; neighbor ${address} as ${nodesAsn}; passive on;
  error wait time 1, 2; ipv4 { import all; export none; };
}`,
  );
  return `log stderr all;
router id ${router.address};
protocol device { scan time 1; }
protocol direct { ipv4; }
protocol kernel { merge paths on; ipv4 { export where source = RTS_BGP; }; }
${sessions.join("\n")}
`;
}

function frrConfiguration({ nodes }: Topology): string {
  const neighbours = nodes.flatMap(({ address }) => [
    ` neighbor ${address} remote-as ${nodesAsn}`,
    ` neighbor ${address} passive`,
  ]);
  return `log stdout
router bgp ${routerAsn}
 bgp router-id ${router.address}
 no bgp ebgp-requires-policy
${neighbours.join("\n")}
`;
}

/** The launcher of real routers, for tests and benchmarks. */
import { debianRoutersRoot, noDebianRouters } from "../../../tools/debian-routers.ts";
import { whyNoNamespaces } from "../index.ts";
import { Bird } from "./bird.ts";
import { Exabgp } from "./exabgp.ts";
import { Frr } from "./frr.ts";
import { Gobgp } from "./gobgp.ts";
import { RouterHost } from "./router-host.ts";

export type { FrrShell } from "./frr-shell.ts";
export type { Router } from "./router.ts";
export type { Bird, Frr, Gobgp };

const routers = { frr: Frr, bird: Bird, gobgp: Gobgp, exabgp: Exabgp };
const programs = { frr: ["vtysh"], bird: ["bird", "birdc"], gobgp: ["gobgpd"], exabgp: ["exabgp"] };

export type RouterKind = keyof typeof routers;

/** `current`: as `tools/debian-routers.ts` has fetched it. */
export type RouterVersion = "installed" | "current";

export interface RouterOptions {
  /** A command that runs a program in the router's network namespace, such as `network.on("router")`. */
  readonly launcher: readonly string[];
  /** In the router's own language. */
  readonly configuration: string;
  /** Default: installed. */
  readonly version?: RouterVersion;
  /** Whether its BFD runs before all ordinary processes of the machine. Default: true. */
  readonly isRealTime?: boolean;
}

/** Why this router cannot run here, or false: what `skip` takes. */
export function whyNoRouter(
  kind: RouterKind,
  version: RouterVersion = "installed",
): string | false {
  if (version === "installed") return whyNoNamespaces(...programs[kind]) ?? false;
  return whyNoNamespaces() ?? noDebianRouters();
}

/** Resolves when the router's daemons run, have loaded the configuration and take sessions. */
export async function startRouter<Kind extends RouterKind>(
  kind: Kind,
  { launcher, configuration, version = "installed", isRealTime = true }: RouterOptions,
): Promise<InstanceType<(typeof routers)[Kind]>> {
  const host = await RouterHost.start(launcher, version === "current" ? debianRoutersRoot : "");
  const router = new routers[kind](host, isRealTime);
  try {
    await router.start(configuration);
  } catch (error) {
    await host.stop();
    throw error;
  }
  return router as InstanceType<(typeof routers)[Kind]>;
}

/** A cable, a router and a speaker for one test alone. They start within a second, so no test inherits them from another. */
import type { TestContext } from "node:test";
import { CabledHosts, type TestNetwork } from "../support/index.ts";
import { type Frr, startRouter, whyNoRouter } from "../support/routers/index.ts";
import { BgpSpeaker } from "./bgp-speaker.ts";

export const nodeAddress = "10.99.0.10";
/** The router, as the speaker's peer. */
export const tor = { name: "tor", address: "10.99.0.1" };
export const webPrefix = "203.0.113.5/32";
export const web = { service: "shop/web", to: ["tor"], prefixes: [webPrefix] };

/** The options of a suite whose tests each have an FRR. They mostly wait for timers, so several run at once. */
export const withFrr = { skip: whyNoRouter("frr"), concurrency: 4, timeout: 240_000 };

/** The configuration of the router, with further lines of its section for BGP. */
export function torConfiguration(...lines: readonly string[]): string {
  const first = [
    "bgp router-id 10.99.0.1",
    "no bgp ebgp-requires-policy",
    "bgp log-neighbor-changes",
  ];
  return ["router bgp 64513", ...first, ...lines].join("\n ");
}

/** The lines for a neighbour in the speaker's AS, with further settings. */
export function neighbourLines(address: string, ...settings: readonly string[]): string[] {
  return ["remote-as 64512", "timers connect 1", ...settings].map(
    (setting) => `neighbor ${address} ${setting}`,
  );
}

/** The router is the host `client`. `addresses`: those of the node. */
export async function startCable(
  t: TestContext,
  addresses: readonly string[] = [`${nodeAddress}/24`],
): Promise<CabledHosts> {
  const wire = await CabledHosts.create();
  t.after(() => wire.remove());
  for (const address of addresses) {
    wire.ip("node", `addr add ${address} dev eth0${address.includes(":") ? " nodad" : ""}`);
  }
  return wire;
}

export async function startFrr(
  t: TestContext,
  launcher: readonly string[],
  configuration: string,
): Promise<Frr> {
  const frr = await startRouter("frr", { launcher, configuration });
  t.after(() => frr.stop());
  return frr;
}

export function startSpeaker(t: TestContext, network: TestNetwork, host = "node"): BgpSpeaker {
  const speaker = new BgpSpeaker(network.on(host));
  t.after(() => speaker.stop());
  return speaker;
}

export interface FrrAndSpeaker {
  readonly wire: CabledHosts;
  readonly frr: Frr;
  /** It has no peers yet. */
  readonly speaker: BgpSpeaker;
  /** Changes the router's section for BGP. */
  readonly bgp: (...lines: readonly string[]) => Promise<void>;
}

export async function startFrrAndSpeaker(
  t: TestContext,
  configuration: string,
  cable: Promise<CabledHosts> = startCable(t),
): Promise<FrrAndSpeaker> {
  const wire = await cable;
  const speaker = startSpeaker(t, wire);
  const frr = await startFrr(t, wire.on("client"), configuration);
  await speaker.ready();
  return { wire, frr, speaker, bgp: (...lines) => frr.configure("router bgp 64513", ...lines) };
}

/**
 * The soak of gossip alone: a ring of metallb-ts members and members with the real Go library, with packet loss. No
 * living member may be declared dead. In the last minute one is killed, and all others must find it dead.
 */
import { loadavg } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { buildGoMembers } from "../../test/gossip/go-member.ts";
import { MixedRing } from "../../test/gossip/mixed-ring.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../../test/support/index.ts";
import { lastMs, ringFailures, say, type SoakPlan, type SoakResult } from "./output.ts";

export async function soakMemberlist(plan: SoakPlan): Promise<SoakResult> {
  const { minutes, members, lossPercent } = plan;
  const obstacle = whyNoNamespaces("nft", "setpriv", "nsenter") ?? buildGoMembers();
  if (obstacle !== false) throw new Error(obstacle);
  enterPrivateNetwork();
  const go = Math.floor(members / 2);
  const ring = await MixedRing.prepare({ ours: members - go, go });
  try {
    ring.startAll();
    await ring.agree();
    ring.forgetDeaths();
    ring.hosts.lose(lossPercent);
    say(`${members} members agree; ${lossPercent} % loss, ${minutes} minutes`);
    await watch(ring, performance.now() + minutes * 60_000 - lastMs);
    const falseDeaths = ring.falseDeaths().length;
    await ring.kill("ours0");
    const killedMs = performance.now();
    const agreed = await Promise.race([ring.agree().then(() => true), pause(lastMs)]);
    const agreedMs = agreed === true ? Math.round(performance.now() - killedMs) : null;
    if (agreedMs === null) say(ring.show());
    return { falseDeaths, agreedMs, failures: ringFailures({ falseDeaths, agreedMs }) };
  } finally {
    await ring.remove();
  }
}

async function watch(ring: MixedRing, untilMs: number): Promise<void> {
  let printed = 0;
  while (performance.now() < untilMs) {
    await pause(Math.min(5000, untilMs - performance.now()));
    const deaths = ring.falseDeaths();
    if (deaths.length === printed) continue;
    printed = deaths.length;
    // Printed at once with the load of the machine, because there is no other hint for the cause.
    say(`load ${loadavg()[0]}: false deaths ${deaths.join(", ")}\n${ring.show()}`);
  }
}

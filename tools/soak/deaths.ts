/** Deaths in the ring of the soak: false ones with their circumstances, and the true one at the end. */
import { loadavg } from "node:os";
import { eventually } from "../../test/support/eventually.ts";
import type { LogRecord } from "../../test/support/log-records.ts";
import { lastMs, printLine, secondsAt } from "./output.ts";
import { scrape } from "./sampler.ts";
import type { SoakWorld } from "./world.ts";

const leaves = 'metallb_speaker_ring_changes_total{event="NodeLeave"}';
/** A speaker reports its pause only when it runs again. */
const aroundSeconds = 5;
const longPauseMs = 50;

export async function untilRingIsWhole(world: SoakWorld): Promise<void> {
  for (const speaker of world.speakers) {
    await eventually(async () => {
      const members = (await scrape(world, speaker)).get("metallb_speaker_ring_members");
      if (members !== world.nodes.length)
        throw new Error(`${speaker.name} counts ${members} members`);
    });
  }
}

/** The reports of a death so far. They come from the metrics, since logs are stalled and closed. */
export async function deathReports(world: SoakWorld): Promise<number> {
  let reports = 0;
  for (const speaker of world.speakers) reports += (await scrape(world, speaker)).get(leaves) ?? 0;
  return reports;
}

/** Prints each death that a speaker logs, with the pauses of all speakers around it. Returns what ends that. */
export function explainDeaths(
  { speakers }: SoakWorld,
  currentFault: () => string | undefined,
): () => void {
  const explained = new Set<unknown>();
  const onRecord = (record: LogRecord): void => {
    const { "node name": member, "node event": event, foundBy, why } = record;
    if (event !== "NodeLeave" || explained.has(member)) return;
    explained.add(member);
    const atSeconds = secondsAt();
    const death = { atSeconds, member, foundBy, why, fault: currentFault(), load: loadavg()[0] };
    setTimeout(() => {
      explained.delete(member);
      const pauses = speakers.flatMap(({ name, latestPauses }) =>
        latestPauses
          .filter((pause) => pause.ms >= longPauseMs && pause.atSeconds > atSeconds - aroundSeconds)
          .map((pause) => ({ member: name, ...pause })),
      );
      printLine({ experiment: "soak-false-death", ...death, pauses });
    }, aroundSeconds * 1000);
  };
  for (const speaker of speakers) speaker.on("record", onRecord);
  return () => {
    for (const speaker of speakers) speaker.off("record", onRecord);
  };
}

/** Cuts the power of the first node, and returns the time until all others have logged its death. */
export async function killFirst({ speakers, network }: SoakWorld): Promise<number | null> {
  const [victim, ...others] = speakers;
  const death = { "node event": "NodeLeave", "node name": victim!.name };
  const agreed = Promise.all(others.map((program) => program.logs(death, lastMs)));
  const killedMs = performance.now();
  network.unplug(victim!.name);
  await victim!.kill();
  return agreed.then(
    () => Math.round(performance.now() - killedMs),
    () => null,
  );
}

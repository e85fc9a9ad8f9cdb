/** Whether sticky clients and UDP sessions keep their pod while something happens to the cluster (sessions-program.ts). */
import { join } from "node:path";
import type { Lab } from "../../sandbox/lab/index.ts";
import { LineProgram } from "../support/line-program.ts";

/** One for each sticky client. There are as many UDP sessions. */
export const sessionSources = Array.from({ length: 30 }, (_, at) => `192.168.1.${60 + at}`);

/** The addresses of a Service with session affinity, and of one with the UDP port 80. */
export type SessionTargets = Readonly<Record<"sticky" | "udp", string>>;

/** `lost`: those that end without their first pod. `strayed`: those that another pod has answered at any time. */
export type SessionLosses = Record<keyof SessionTargets, Record<"lost" | "strayed", number>>;

export async function sessionsDuring(
  lab: Lab,
  { sticky, udp }: SessionTargets,
  action: () => Promise<unknown>,
): Promise<SessionLosses> {
  const adding = sessionSources.map((source) => `ip address replace ${source}/24 dev eth0`);
  await lab.run("client", ["sh", "-ec", adding.join("\n")]);
  const program = join(import.meta.dirname, "sessions-program.ts");
  // With priority, or a busy machine would let a short stall pass unseen.
  const argv = ["nice", "-n", "-15", process.execPath, "--no-warnings", program, sticky, udp];
  const clients = new LineProgram(lab.commandLine("client", argv));
  try {
    await clients.line((line) => line === "served");
    await action();
  } finally {
    clients.endInput();
  }
  return JSON.parse(await clients.line((line) => line.startsWith("{"))) as SessionLosses;
}

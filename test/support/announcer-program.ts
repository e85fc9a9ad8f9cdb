/**
 * Announces addresses in its network namespace, with the responder in its argument: `kernel`, `packet` or `auto` (the
 * default). Commands on standard input: `announce IP`, `withdraw IP`, `counters IP`, `drops`, `responder`. Each is confirmed
 * when it was carried out.
 */

import { createInterface } from "node:readline";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { planInterfaces } from "../../src/protocols/layer2/index.ts";
import { createLogger, stopSignal } from "../../src/platform/process/index.ts";
import { watchNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { Layer2Announcer } from "../../src/speaker/layer2/layer2-announcer.ts";
import { countsByAddress } from "../../src/speaker/layer2/layer2-counts.ts";
import { chooseResponder } from "../../src/speaker/layer2/layer2-responder.ts";

const logger = createLogger({ form: "legacy" });
const responder = chooseResponder({ choice: process.argv[2] ?? "auto", logsRequests: false });
const announcer = new Layer2Announcer({ logger, responder });
/** The sum of both responders. */
const counters = () =>
  new Map(countsByAddress(announcer.addresses.counters(), announcer.kernelCounts()?.answers));
const interfaces = watchNetworkInterfaces({
  onChange: (found) => announcer.setInterfaces(planInterfaces(found)),
  onFallback: (error) => logger.warn({ op: "watchInterfaces", error }),
});
createInterface(process.stdin).on("line", (line) => {
  const [verb, text = ""] = line.split(" ");
  const ip = parseAddress(text);
  if (verb === "announce" && ip !== undefined) announcer.announce(text, ip, "all");
  if (verb === "withdraw") announcer.withdraw(text);
  if (verb === "counters") logger.info({ counters: counters().get(text) });
  if (verb === "drops") {
    const counts = announcer
      .counts()
      .map(({ protocol, drops }) => [protocol, Object.fromEntries(drops)]);
    logger.info({ drops: Object.fromEntries(counts) });
  }
  if (verb === "responder") logger.info({ responder: announcer.responder });
  logger.info({ taken: line });
});
await stopSignal();
interfaces.close();
announcer.close();
process.stdin.destroy();

/**
 * Answers in the kernel on `eth0` of its network namespace. The arguments are the limit of the heartbeat in
 * milliseconds, and the addresses. Prints `ready`, or the reason why it cannot answer.
 */

import { parseAddress } from "../../src/protocols/ip/index.ts";
import { KernelResponder } from "../../src/platform/bpf/index.ts";
import { scanNetworkInterfaces } from "../../src/platform/linux/index.ts";

const [limit = "3000", ...texts] = process.argv.slice(2);
const eth0 = scanNetworkInterfaces().find(({ name }) => name === "eth0");
if (eth0?.mac === undefined) throw new Error("no interface eth0");
try {
  const responder = KernelResponder.open({ heartbeatLimitMs: Number(limit) });
  // Only used as the source of advertisements. No packet is sent to it.
  const linkLocal = parseAddress("fe80::99");
  const errors = responder.setInterfaces([{ ...eth0, mac: eth0.mac, linkLocal }]);
  for (const text of texts) {
    const ip = parseAddress(text);
    if (ip !== undefined) responder.announce(ip, "all");
  }
  setInterval(() => responder.beat(), Number(limit) / 5);
  process.stdout.write(errors[0]?.error.message ?? "ready\n");
} catch (error) {
  process.stdout.write(`${(error as Error).message}\n`);
}

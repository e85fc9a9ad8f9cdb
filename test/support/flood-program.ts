/**
 * Floods eth0 of its network namespace as fast as one CPU can, until it is stopped. It sends ARP and NDP requests
 * for the addresses in its arguments with changing senders, and malformed frames of both protocols.
 */
import { setImmediate } from "node:timers/promises";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { PacketSocket, scanNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { stopSignal } from "../../src/platform/process/index.ts";
import { arpRequests, ndpRequests } from "./lan-questions.ts";

const ethertypeAll = 0x0003;
/** The number of frames between two checks for signals. */
const framesATurn = 500;
const senders = 250;

const eth0 = scanNetworkInterfaces().find(({ name }) => name === "eth0");
if (eth0?.mac === undefined) throw new Error("no interface eth0");
const { index, mac } = eth0;
const socket = new PacketSocket({
  interfaceIndex: index,
  etherType: ethertypeAll,
  filter: [[0x06, 0, 0, 0]],
  onFrame: () => undefined,
  onFailure: (error) => {
    throw error;
  },
});
const targets = process.argv.slice(2).flatMap((text) => parseAddress(text) ?? []);
const good = targets.flatMap((target) =>
  Array.from({ length: senders }, (_, number) =>
    (target.family === 4 ? arpRequests(target, mac) : ndpRequests(target, mac)).ask(number),
  ),
);
/** One frame is too short, and one has a changed byte in the middle. */
const frames = good.flatMap((frame) => {
  const broken = Buffer.from(frame);
  broken[frame.length > 60 ? 57 : 18] = 0x5a;
  return [frame, broken, frame.subarray(0, 38)];
});

const flood = { isOver: false };
void stopSignal().then(() => {
  flood.isOver = true;
});
process.stdout.write("flooding\n");
for (let next = 0; !flood.isOver; await setImmediate()) {
  for (let sent = 0; sent < framesATurn; sent++) {
    const frame = frames[next++ % frames.length];
    if (frame !== undefined) socket.send(frame);
  }
}
socket.close();

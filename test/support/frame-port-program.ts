/**
 * Prints every received frame of a protocol as hex, and sends each line of hex from standard input. The argument names
 * the protocol: `arp`, `ndp` and `ipv4` receive all frames of the EtherType, `arp-requests` and `ndp-requests` only
 * those that a speaker receives.
 */

import { createInterface } from "node:readline";
import { ethertypeArp, ethertypeIpv6 } from "../../src/protocols/layer2/index.ts";
import {
  arpRequestFilter,
  neighborSolicitationFilter,
  PacketSocket,
  scanNetworkInterfaces,
} from "../../src/platform/linux/index.ts";

const everything = [[0x06, 0, 0, 0xffff]] as const;
const ports = new Map([
  ["arp", { etherType: ethertypeArp, filter: everything }],
  ["arp-requests", { etherType: ethertypeArp, filter: arpRequestFilter }],
  ["ipv4", { etherType: 0x0800, filter: everything }],
  ["ndp", { etherType: ethertypeIpv6, filter: everything }],
  ["ndp-requests", { etherType: ethertypeIpv6, filter: neighborSolicitationFilter }],
]);

const wanted = ports.get(process.argv[2] ?? "");
const found = scanNetworkInterfaces().find(({ name }) => name === "eth0");
if (wanted === undefined || found === undefined) throw new Error("no such protocol, or no eth0");
const socket = new PacketSocket({
  interfaceIndex: found.index,
  ...wanted,
  onFrame: ({ bytes }) => {
    process.stdout.write(`got ${Buffer.from(bytes).toString("hex")}\n`);
  },
  onFailure: (error) => process.stdout.write(`${error.message}\n`),
});
createInterface(process.stdin).on("line", (line) => socket.send(Buffer.from(line, "hex")));
process.once("SIGTERM", () => {
  socket.close();
  process.stdin.destroy();
});
process.stdout.write("ready\n");

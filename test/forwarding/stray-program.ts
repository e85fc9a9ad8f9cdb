/**
 * Sends TCP segments of connections that do not exist. The words: interface, the router's MAC address, source, destination, and
 * the number of segments. With 0 it sends 5,000 a second until its input ends, and uses each source port again after 12 s.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { CheckSocket } from "../../src/platform/linux/index.ts";
import { type MacAddress, parseAddress } from "../../src/protocols/ip/index.ts";
import { ACK, encodeTcpPacket } from "../../src/protocols/tcp/index.ts";

/** By it a rule can count these segments. */
export const straySequence = 0x5754_5254;

if (import.meta.main) {
  const [link, mac, from = "", to = "", count] = process.argv.slice(2);
  const index = Number(readFileSync(`/sys/class/net/${link}/ifindex`, "utf8"));
  const [source, destination] = [parseAddress(from)!, parseAddress(to)!];
  const socket = new CheckSocket(source.family, () => undefined);
  if (count === "0") process.stdin.on("end", () => process.exit(0)).resume();
  for (let sent = 0; sent < (Number(count) || 1_500_000); sent++) {
    const ends = { source, sourcePort: 1024 + (sent % 60_000), destination, destinationPort: 80 };
    const segment = encodeTcpPacket({ ...ends, flags: ACK, seq: straySequence, ack: 1 }, 64);
    socket.send(segment, index, mac as MacAddress);
    if (sent === 0) console.log("sending");
    if (sent % 50 === 49) await sleep(10);
  }
  socket.close();
}

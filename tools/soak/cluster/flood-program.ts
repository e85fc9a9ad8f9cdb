/** Runs on the client: `flood-program.ts SOURCE ADDRESS MAC COUNT`. Sends so many TCP segments of no connection, 1,000 a second. */
import { setTimeout as delay } from "node:timers/promises";
import { IpSocket, scanNetworkInterfaces } from "../../../src/platform/linux/index.ts";
import { parseAddress } from "../../../src/protocols/ip/index.ts";
import { ACK, encodeTcpPacket } from "../../../src/protocols/tcp/index.ts";

const [from = "", to = "", mac = "", count = ""] = process.argv.slice(2);
const ends = { source: parseAddress(from)!, destination: parseAddress(to)!, destinationPort: 80 };
const { index } = scanNetworkInterfaces().find(({ name }) => name === "eth0")!;
const socket = new IpSocket(4, 64, () => undefined);
for (let sent = 0; sent < Number(count); sent++) {
  const segment = { ...ends, sourcePort: 10_000 + sent, seq: sent, ack: 1, flags: ACK };
  socket.send(encodeTcpPacket(segment), index, mac);
  if (sent % 10 === 0) await delay(10);
}
socket.close();

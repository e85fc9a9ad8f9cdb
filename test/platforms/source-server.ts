/** Answers each TCP segment and datagram on the given ports with its source address. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

const plain = (address = ""): string => address.replace("::ffff:", "");

for (const port of process.argv.slice(2).map(Number)) {
  const tcp = createServer((socket) => {
    socket.on("data", () => socket.write(plain(socket.remoteAddress))).on("error", () => {});
  });
  const udp = createSocket("udp6", (_, from) =>
    udp.send(plain(from.address), from.port, from.address),
  );
  await Promise.all(
    [tcp.listen(port, "::"), udp.bind(port)].map((server) => once(server, "listening")),
  );
}
process.stdout.write("listening\n");
process.stdin.on("end", () => process.exit(0)).resume();

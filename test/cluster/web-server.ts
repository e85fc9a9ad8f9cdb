/**
 * The program of the test pods. It answers with the pod, the node and the client's address as the pod sees it. `/large` adds
 * 256 KiB, `/exit` ends the program, and a datagram is sent back, unless it is "pod?".
 */
import { createSocket } from "node:dgram";
import { createServer } from "node:http";
import { hostname } from "node:os";

const port = Number(process.argv[2] ?? 3000);
const server = createServer((request, reply) => {
  const node = process.env["NODE_NAME"];
  const { remoteAddress } = request.socket;
  if (request.url?.startsWith("/large")) reply.write(Buffer.alloc(2 ** 18, "."));
  if (request.url === "/exit") reply.on("finish", () => process.exit(0));
  reply.end(`pod=${hostname()} node=${node} client=${remoteAddress}\n`);
});
// An open connection outlasts any silence.
server.keepAliveTimeout = 0;
server.listen(port, "::");
const udp = createSocket("udp6", (data, from) =>
  udp.send(String(data) === "pod?" ? `pod=${hostname()}` : data, from.port, from.address),
);
udp.bind(port);
process.on("SIGTERM", () =>
  setTimeout(() => process.exit(0), Number(process.env["LINGER_MS"] ?? 0)),
);

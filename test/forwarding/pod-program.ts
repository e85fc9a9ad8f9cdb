/**
 * `pod-program.ts ADDRESS...`: the pods of a node, on port 3000. Each message by TCP or UDP gets the line
 * `POD CLIENT BYTES`. On TCP the message `download` gets data without end.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";

const chunk = Buffer.alloc(65_536);

function download(socket: Socket): void {
  while (socket.write(chunk));
  socket.once("drain", () => download(socket));
}

for (const pod of process.argv.slice(2)) {
  const tcp = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (data: Buffer) => {
      if (String(data) === "download") download(socket);
      else socket.write(`${pod} ${socket.remoteAddress} ${data.length}\n`);
    });
  });
  const udp = createSocket(pod.includes(":") ? "udp6" : "udp4", (data, { address, port }) =>
    udp.send(`${pod} ${address} ${data.length}\n`, port, address),
  );
  await Promise.all([
    once(tcp.listen(3000, pod), "listening"),
    once(udp.bind(3000, pod), "listening"),
  ]);
}
console.log("ready");

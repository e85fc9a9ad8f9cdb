/**
 * Traffic over UDP. `answer ADDRESS` sends back what comes to that address; `ask ADDRESS` sends a packet there each millisecond. Each
 * line on the asker's input begins a new count, and prints the one before: packets sent and lost, and the longest time without an answer.
 */
import { createSocket } from "node:dgram";
import { createInterface } from "node:readline";

const port = 7777;
/** An answer that takes longer counts as none. */
const answerMs = 200;
const [mode, address = ""] = process.argv.slice(2);
const socket = createSocket("udp4");
// Without a route there is nobody to send to, which is a loss like others.
socket.on("error", () => {});

if (mode === "answer") {
  socket.on("message", (bytes, from) => socket.send(bytes, from.port, from.address, () => {}));
  socket.bind(port, address, () => process.stdout.write("answering\n"));
} else {
  let next = 0;
  let from = 0;
  let lastMs = performance.now();
  let gapMs = 0;
  const open = new Set<number>();
  socket.on("message", (bytes) => {
    open.delete(bytes.readUInt32BE(0));
    gapMs = Math.max(gapMs, performance.now() - lastMs);
    lastMs = performance.now();
  });
  const bytes = (): Buffer => {
    const packet = Buffer.alloc(4);
    packet.writeUInt32BE(next);
    return packet;
  };
  socket.bind(0, () => {
    setInterval(() => {
      open.add(next);
      socket.send(bytes(), port, address, () => {});
      next += 1;
    }, 1);
  });
  createInterface(process.stdin).on("line", () => {
    const until = next;
    setTimeout(() => {
      const lost = [...open].filter((sequence) => sequence >= from && sequence < until).length;
      const longestMs = Math.round(Math.max(gapMs, performance.now() - lastMs));
      process.stdout.write(`${JSON.stringify({ sent: until - from, lost, longestMs })}\n`);
      for (const sequence of open) if (sequence < until) open.delete(sequence);
      from = until;
      gapMs = 0;
    }, answerMs);
  });
}

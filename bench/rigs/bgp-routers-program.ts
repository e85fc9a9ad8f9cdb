/**
 * Many routers in one process, one for each local address that a speaker connects to. They accept every session and only count: a line
 * each time that all of them have as many prefixes as the number on the last line of input. The line `fewest` asks for the
 * number of prefixes of the router that has the fewest.
 */
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";

const headerBytes = 19;
const [openType, updateType] = [1, 2];
const port = 179;
const [routers = 1] = process.argv.slice(2).map(Number);

/** By local address. */
const prefixes = new Map<string, number>();
let messages = 0;
let wanted = -1;

createInterface(process.stdin).on("line", (line) => {
  if (line === "fewest") {
    const fewest = prefixes.size < routers ? 0 : Math.min(...prefixes.values());
    process.stdout.write(`${JSON.stringify({ fewest })}\n`);
    return;
  }
  wanted = Number(line);
  messages = 0;
  report();
});

function report(): void {
  const isFull =
    prefixes.size === routers && [...prefixes.values()].every((count) => count === wanted);
  if (!isFull) return;
  process.stdout.write(`${JSON.stringify({ prefixes: wanted, messages })}\n`);
  wanted = -1;
}

function message(type: number, body: readonly number[]): Buffer {
  const length = headerBytes + body.length;
  return Buffer.from([...Array(16).fill(255), length >> 8, length & 255, type, ...body]);
}

/** AS 64513. With this hold time no speaker waits for our keepalives. */
const head = [4, 0xfc, 0x01, 0xff, 0xff, 10, 99, 0, 1];
/** IPv4 unicast, and AS numbers of four octets. */
const capabilities = [2, 12, 1, 4, 0, 1, 0, 1, 65, 4, 0, 0, 0xfc, 0x01];
const open = message(openType, [...head, capabilities.length, ...capabilities]);
const keepalive = message(4, []);

/** Changes by an UPDATE with /32 prefixes. */
function changeBy(body: Buffer): number {
  const withdrawn = body.readUInt16BE(0);
  const attributes = body.readUInt16BE(2 + withdrawn);
  return (body.length - 4 - withdrawn - attributes - withdrawn) / 5;
}

createServer((socket: Socket) => {
  const name = socket.localAddress ?? "";
  prefixes.set(name, 0);
  let rest: Buffer = Buffer.alloc(0);
  socket.on("data", (bytes: Buffer) => {
    rest = Buffer.concat([rest, bytes]);
    while (rest.length >= headerBytes && rest.length >= rest.readUInt16BE(16)) {
      const length = rest.readUInt16BE(16);
      const type = rest[18];
      if (type === openType) socket.write(Buffer.concat([open, keepalive]));
      if (type === updateType) {
        messages += 1;
        const change = changeBy(rest.subarray(headerBytes, length));
        prefixes.set(name, (prefixes.get(name) ?? 0) + change);
      }
      rest = rest.subarray(length);
    }
    report();
  });
  socket.on("error", () => {});
  socket.on("close", () => prefixes.delete(name));
}).listen(port, () => process.stdout.write("listening\n"));

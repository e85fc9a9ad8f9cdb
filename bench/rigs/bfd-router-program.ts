/**
 * A router's BFD, which dies on order: it sends nothing more, and goes on to listen. Each line on its input makes it die, or live again;
 * it prints `up`, and after a death the milliseconds since its last packet until the other side says that it is gone.
 */
import { createSocket } from "node:dgram";
import { createInterface } from "node:readline";
import { BfdSession, type BfdTimer, decodeControlPacket } from "../../src/protocols/bfd/index.ts";
import { NamedTimers } from "../../src/platform/process/index.ts";

const port = 3784;
const hops = 255;
const [address = "", own = "", interval = "50"] = process.argv.slice(2);
const intervalMs = Number(interval);

const settings = { receiveMs: intervalMs, transmitMs: intervalMs, detectMultiplier: 3 };
const session = new BfdSession({
  ...settings,
  isPassive: false,
  discriminator: 7,
  random: Math.random,
});
const timers = new NamedTimers<BfdTimer>((kind) => step({ kind }));
const sender = createSocket("udp4");
const listener = createSocket("udp4");
let isDead = false;
let lastMs = 0;

function step(event: Parameters<BfdSession["step"]>[0]): void {
  for (const command of session.step(event)) {
    if (command.kind === "set-timer") timers.set(command.name, command.ms);
    else if (command.kind === "cancel-timer") timers.cancel(command.name);
    else if (command.kind === "state") process.stdout.write(`${command.state}\n`);
    else if (command.kind === "send" && !isDead) {
      sender.send(command.bytes, port, address);
      lastMs = performance.now();
    }
  }
}

listener.on("message", (bytes) => {
  const packet = decodeControlPacket(bytes);
  if (packet === undefined) return;
  if (!isDead) return step({ kind: "received", packet });
  if (packet.state !== "down" || lastMs === 0) return;
  process.stdout.write(`${JSON.stringify({ noticedMs: performance.now() - lastMs })}\n`);
  lastMs = 0;
});
createInterface(process.stdin).on("line", () => (isDead = !isDead));
listener.bind(port, own, () => {
  sender.bind(50_000, own, () => {
    sender.setTTL(hops);
    step({ kind: "start" });
  });
});

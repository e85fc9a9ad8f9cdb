/**
 * Asks on eth0 by ARP and NDP which machines have addresses: `who-has-program.ts all|first ADDRESS...`. Prints the
 * address and the MAC address of each answer. Gratuitous frames do not count. `first` ends as soon as each address has
 * an answer.
 */
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { planInterfaces } from "../../src/protocols/layer2/index.ts";
import { PacketSocket, scanNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { arpRequests, ndpRequests } from "./lan-questions.ts";

const rounds = 3;
const roundMs = 300;
/** The time after the last request. A machine that has not answered by then counts as silent. */
const silenceMs = 1500;
const ethertypeAll = 0x0003;

const [wanted, ...texts] = process.argv.slice(2);
const eth0 = planInterfaces(scanNetworkInterfaces()).asking.find(({ name }) => name === "eth0");
if (eth0 === undefined) throw new Error("eth0 is down, or has no address to ask from");
const { index: interfaceIndex, mac, ipv4 } = eth0;
const ownMac = Buffer.from(mac.replaceAll(":", ""), "hex");

const asked = texts.map((text) => {
  const target = parseAddress(text);
  if (target === undefined) throw new Error(`no address: ${text}`);
  const requests = target.family === 4 ? arpRequests(target, mac, ipv4) : ndpRequests(target, mac);
  return { text, requests };
});
const waiting = new Set(texts);

const socket = new PacketSocket({
  interfaceIndex,
  etherType: ethertypeAll,
  filter: [[0x06, 0, 0, 0xffff]],
  onFrame: ({ bytes }) => onFrame(Buffer.from(bytes)),
  onFailure: (error) => {
    throw error;
  },
});

function onFrame(frame: Buffer): void {
  if (!ownMac.equals(frame.subarray(0, 6))) return;
  const etherType = frame.readUInt16BE(12);
  for (const { text, requests } of asked) {
    const heard = requests.etherType === etherType ? requests.read(frame) : undefined;
    if (heard === undefined || heard.isUnrequested) continue;
    process.stdout.write(`${text} ${heard.mac}\n`);
    waiting.delete(text);
  }
  if (wanted === "first" && waiting.size === 0) end();
}

let timer: NodeJS.Timeout | undefined;

function ask(round: number): void {
  for (const { requests } of asked) socket.send(requests.ask(round));
  timer = round < rounds ? setTimeout(ask, roundMs, round + 1) : setTimeout(end, silenceMs);
}

function end(): void {
  clearTimeout(timer);
  socket.close();
}

ask(1);

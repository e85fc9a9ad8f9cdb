/** The speaker's BFD thread with one session: `ADDRESS INTERVAL`. It prints each line of its log. */
import { parseAddress, type IpAddress } from "../../src/protocols/ip/index.ts";
import { createLogger } from "../../src/platform/process/index.ts";
import { scanNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { BfdThread } from "../../src/speaker/bgp/bfd/bfd-thread.ts";

const [address = "", interval = "50"] = process.argv.slice(2);
const write = (line: string): void => void process.stdout.write(line);
const thread = new BfdThread({
  logger: createLogger({ form: "modern", write }),
  onLost: () => {},
});
thread.setInterfaces(scanNetworkInterfaces());
const peer = {
  name: "tor",
  address: parseAddress(address) as IpAddress,
  port: 179,
  localAsn: 64512,
  peerAsn: 64513,
  nodeSelectors: [[]],
  password: "",
  ebgpMultiHop: false,
  bfdProfile: "fast",
};
const [receiveIntervalMs, transmitIntervalMs] = [Number(interval), Number(interval)];
const profile = { receiveIntervalMs, transmitIntervalMs, echoMode: false, passiveMode: false };
thread.setPeers([peer], new Map([["fast", { name: "fast", ...profile }]]));

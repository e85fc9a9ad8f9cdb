/**
 * Asks on the network for the hardware address of a neighbour, like a speaker of the ring: `ask-neighbor-program.ts OWN
 * TARGET`.
 */

import { addressBytes, parseAddress } from "../../src/protocols/ip/index.ts";
import { RingNeighbors } from "../../src/protocols/layer2/index.ts";
import { scanNetworkInterfaces, sendFrame } from "../../src/platform/linux/index.ts";

const [own = "", target = ""] = process.argv.slice(2);
const address = parseAddress(own);
if (address === undefined) throw new Error(`no address: ${own}`);
const neighbors = new RingNeighbors(addressBytes(address));
neighbors.setInterfaces(scanNetworkInterfaces());
const request = neighbors.request(target);
if (request === undefined) throw new Error(`${target} is no neighbour of ${own}`);
sendFrame(request.interfaceIndex, request.frame);

/** Pods find each other without an API server: each sends its address and a beacon to all hosts of the link (CP-10, CP-20). */
import { createHmac, timingSafeEqual } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { Placement, PodBeacon } from "../../announce/control-plane/index.ts";
import {
  addressBytes,
  addressFromBytes,
  type IpAddress,
  formatAddress,
  isSameAddress,
  parseAddress,
} from "../../protocols/ip/index.ts";

export interface Discovery {
  send(report: string): void;
  close(): void;
}

interface DiscoveryOptions {
  readonly placement: Placement;
  readonly port: number;
  /** The control plane's. Another cluster may share the link. */
  readonly address: IpAddress;
  readonly name: string;
  /** They get the beacon even without multicast. */
  readonly nodes: readonly IpAddress[];
  /** The current one first. */
  readonly keys: () => readonly Uint8Array[];
  /** Without a beacon the address was signed. */
  readonly onHeard: (address: IpAddress, beacon?: PodBeacon) => void;
}

const tagBytes = 32;
const maxBytes = 1024;

const tagOf = (key: Uint8Array, bytes: Uint8Array): Buffer =>
  createHmac("sha256", key).update("discovery").update(bytes).digest();

const signed = (key: Uint8Array, bytes: Uint8Array): Buffer =>
  Buffer.concat([tagOf(key, bytes), bytes]);

/** Only a pod with the key learns whether it has the same name. */
const nameTag = (key: Uint8Array, name: string): string =>
  createHmac("sha256", key).update(`name ${name}`).digest("hex").slice(0, 16);

/** The address is signed, so nobody else can make a pod connect to a host. Rejects if the port is taken. */
export async function openDiscovery(options: DiscoveryOptions): Promise<Discovery> {
  const { placement, port, address, name, keys } = options;
  const { link, own } = placement;
  const socket = createSocket(`udp${own.family}`, (datagram) => hear(datagram, options));
  await once(socket.bind(port), "listening");
  socket.setMulticastLoopback(false);
  const allHosts = own.family === 4 ? "224.0.0.1" : `ff02::1%${link.name}`;
  const nodes = options.nodes.filter(({ family }) => family === own.family).map(formatAddress);
  return {
    send(report) {
      const [key] = keys() as [Uint8Array];
      const words = [
        "beacon",
        formatAddress(address),
        formatAddress(own),
        nameTag(key, name),
        report,
      ];
      const beacon = signed(key, Buffer.from(words.join(" ")));
      try {
        for (const node of nodes) socket.send(beacon, port, node, () => {});
        if (own.family === 4) socket.setMulticastInterface(formatAddress(own));
        for (const datagram of [beacon, ...keys().map((each) => signed(each, addressBytes(own)))])
          socket.send(datagram, port, allHosts, () => {});
      } catch {
        // The interface is down, and the next datagram follows soon.
      }
    },
    close: () => void socket.close(),
  };
}

function hear(datagram: Buffer, options: DiscoveryOptions): void {
  if (datagram.length <= tagBytes || datagram.length > maxBytes) return;
  const [tag, bytes] = [datagram.subarray(0, tagBytes), datagram.subarray(tagBytes)];
  const key = options.keys().find((known) => timingSafeEqual(tag, tagOf(known, bytes)));
  const signedAddress = addressFromBytes(bytes);
  if (signedAddress === undefined) hearBeacon(bytes.toString("latin1"), key, options);
  else if (key) options.onHeard(signedAddress);
}

/** `key`: the one that has signed it, if this pod has that. */
function hearBeacon(
  text: string,
  key: Uint8Array | undefined,
  { placement, address, name, onHeard }: DiscoveryOptions,
): void {
  const [kind, held, sender = "", itsName, report = ""] = text.split(" ");
  const from = parseAddress(sender);
  if (kind !== "beacon" || held !== formatAddress(address) || from === undefined) return;
  const ofSameKey = key && (itsName === nameTag(key, name) ? "same-name" : "same-key");
  if (!isSameAddress(from, placement.own))
    onHeard(from, { report, sender: ofSameKey ?? "other-key" });
}

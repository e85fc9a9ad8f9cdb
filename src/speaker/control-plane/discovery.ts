/** Pods find each other without an API server: each sends its address to all hosts of the link (CP-10). */
import { createHmac, timingSafeEqual } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { Placement } from "../../announce/control-plane/index.ts";
import {
  addressBytes,
  addressFromBytes,
  type IpAddress,
  formatAddress,
} from "../../protocols/ip/index.ts";

export interface Discovery {
  send(): void;
  close(): void;
}

const tagBytes = 32;

/** The address is signed, so nobody else can make a pod connect to a host. Rejects if the port is taken. */
export async function openDiscovery(
  { link, own }: Placement,
  port: number,
  key: Uint8Array,
  onFound: (address: IpAddress) => void,
): Promise<Discovery> {
  const tagOf = (bytes: Uint8Array): Buffer =>
    createHmac("sha256", key).update("discovery").update(bytes).digest();
  const socket = createSocket(`udp${own.family}`, (datagram) => {
    const bytes = datagram.subarray(tagBytes);
    const address = addressFromBytes(bytes);
    if (address && timingSafeEqual(datagram.subarray(0, tagBytes), tagOf(bytes))) onFound(address);
  });
  await once(socket.bind(port), "listening");
  socket.setMulticastLoopback(false);
  const datagram = Buffer.concat([tagOf(addressBytes(own)), addressBytes(own)]);
  return {
    send() {
      try {
        if (own.family === 4) socket.setMulticastInterface(formatAddress(own));
        socket.send(
          datagram,
          port,
          own.family === 4 ? "224.0.0.1" : `ff02::1%${link.name}`,
          () => {},
        );
      } catch {
        // The interface is down, and the next datagram follows soon.
      }
    },
    close: () => void socket.close(),
  };
}

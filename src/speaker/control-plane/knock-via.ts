/** Tries a port of the control plane's address on another node, from a node whose kernel would take the connection itself (CP-22). */
import { randomInt } from "node:crypto";
import { CheckSocket } from "../../platform/linux/index.ts";
import type { MacAddress } from "../../protocols/ip/index.ts";
import {
  ACK,
  decodeCheckPacket,
  encodeTcpPacket,
  RST,
  SYN,
  type TcpEnds,
} from "../../protocols/tcp/index.ts";

const tries = 3;
const waitMs = 300;

/** Resolves to whether the port takes the connection, and to true if this node cannot try. */
export async function knockVia(
  ends: Omit<TcpEnds, "sourcePort">,
  interfaceIndex: number,
  mac: MacAddress,
): Promise<boolean> {
  const first = {
    ...ends,
    sourcePort: randomInt(61_000, 65_536),
    seq: 4 * randomInt(2 ** 30),
    ack: 0,
  };
  let onAnswer = (_isOpen?: boolean): void => {};
  let socket: CheckSocket | undefined;
  try {
    socket = new CheckSocket(ends.source.family, ({ bytes, isOutgoing }) => {
      const packet = isOutgoing ? undefined : decodeCheckPacket(bytes);
      if (packet) onAnswer(packet.kind === "segment" && packet.flags === (SYN | ACK));
    });
    socket.setChecks([first.seq]);
    for (let count = 0; count < tries; count++) {
      socket.send(encodeTcpPacket({ ...first, flags: SYN }), interfaceIndex, mac);
      const isOpen = await new Promise<boolean | undefined>((resolve) => {
        const timer = setTimeout(resolve, waitMs, undefined).unref();
        onAnswer = (answer) => {
          clearTimeout(timer);
          resolve(answer);
        };
      });
      if (isOpen)
        socket.send(
          encodeTcpPacket({ ...first, seq: first.seq + 1, flags: RST }),
          interfaceIndex,
          mac,
        );
      if (isOpen !== undefined) return isOpen;
    }
    return false;
  } catch {
    return true;
  } finally {
    socket?.close();
  }
}

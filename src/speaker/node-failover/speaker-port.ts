/** Finds out whether the speaker of a node runs, before the ring knows it. If so, the node's kubelet has started its pods. */
import { once } from "node:events";
import { connect } from "node:net";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";

const answerMs = 200;

export async function isListening(addresses: readonly IpAddress[], port: number): Promise<boolean> {
  const signal = AbortSignal.timeout(answerMs);
  const sockets = addresses.map((ip) =>
    connect(port, formatAddress(ip)).on("error", () => undefined),
  );
  try {
    await Promise.any(sockets.map((socket) => once(socket, "connect", { signal })));
    return true;
  } catch {
    return false;
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

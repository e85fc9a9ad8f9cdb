/** Carries layer 2 announcements out, and warns if the kernel answers for addresses by itself. */
import { type NetworkInterface, strictArpAdvice } from "../../protocols/layer2/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import { readArpIgnore } from "../../platform/linux/index.ts";
import type { ProtocolEdge } from "../core/protocol-edge.ts";
import type { Layer2Announcer } from "./layer2-announcer.ts";
import type { Layer2Payload } from "../../announce/announcing/index.ts";

/** Responders follow the interfaces themselves, so an interface that is added later is served at once. */
export function layer2Edge(
  announcer: Layer2Announcer,
  logger: Logger,
): ProtocolEdge<Layer2Payload> {
  let hasWarned = false;
  // The warning is logged once, as only the operator can change the setting (L2-198).
  const checkStrictArp = (interfaces: readonly NetworkInterface[]): void => {
    const msg = hasWarned ? undefined : strictArpAdvice(interfaces, readArpIgnore);
    if (msg === undefined) return;
    hasWarned = true;
    logger.warn({ op: "checkSetup", msg });
  };
  return {
    announce: (service, { ips, payload }) => {
      for (const ip of ips) announcer.announce(service, ip, payload.interfaces ?? "all");
    },
    withdraw: (service) => announcer.withdraw(service),
    handOver: (service) => {
      announcer.handOver(service);
      return undefined;
    },
    leave: () => {
      announcer.handOverAll();
      return Promise.resolve();
    },
    on: (change) => {
      if (change.kind !== "interfaces") return;
      announcer.setInterfaces(change.plan);
      checkStrictArp(change.plan.all);
    },
    close: () => announcer.close(),
  };
}

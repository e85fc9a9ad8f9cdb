/** ARP requests and neighbour solicitations that this node sends. */
import { formatMac, type IpAddress, type MacAddress } from "../ip/index.ts";
import { arpRequestOperation, encodeArpPacket } from "./arp-packet.ts";
import {
  broadcastMac,
  encodeEthernetFrame,
  ethertypeArp,
  ethertypeIpv6,
} from "./ethernet-frame.ts";
import type { AskingInterface } from "./interface-plan.ts";
import { multicastMac, solicitedNodeGroup } from "./multicast-address.ts";
import { encodeNeighborSolicitation } from "./ndp-packet.ts";

const unknownMac = formatMac(new Uint8Array(6));

const noIpv4: IpAddress = { family: 4, value: 0n };
const noIpv6: IpAddress = { family: 6, value: 0n };

/**
 * Asks which machine has the address. Undefined if the interface has no address to send from. The sender is an address
 * of this node, so the neighbour tables of other machines stay right. Without a sender it would be a probe (RFC 5227):
 * it would announce that this node wants to use the address, and the owner would have to defend it.
 */
export function requestFrame(on: AskingInterface, target: IpAddress): Uint8Array | undefined {
  if (target.family === 4) return on.ipv4 && arpRequest(on.mac, on.ipv4, target);
  return on.linkLocal && ndpRequest(on.mac, on.linkLocal, target);
}

/**
 * Asks whether the address is free. The frames have no sender address, so they change no neighbour table (RFC 5227
 * section 2.1.1, RFC 4862 section 5.4.2). MetalLB speakers, for instance of another cluster, do not answer a
 * solicitation without a source (L2-118). So for IPv6 the usual request is sent too.
 */
export function probeFrames(on: AskingInterface, target: IpAddress): Uint8Array[] {
  if (target.family === 4) return [arpRequest(on.mac, noIpv4, target)];
  const request = requestFrame(on, target);
  const probe = ndpRequest(on.mac, noIpv6, target);
  return request === undefined ? [probe] : [probe, request];
}

function arpRequest(mac: MacAddress, senderIp: IpAddress, target: IpAddress): Uint8Array {
  return encodeEthernetFrame({
    destination: broadcastMac,
    source: mac,
    etherType: ethertypeArp,
    payload: encodeArpPacket({
      operation: arpRequestOperation,
      senderMac: mac,
      senderIp,
      targetMac: unknownMac,
      targetIp: target,
    }),
  });
}

/**
 * Sent to the multicast group of the address (RFC 4861 section 7.2.2). A solicitation without a source address must not
 * contain the MAC address (section 4.3).
 */
function ndpRequest(mac: MacAddress, source: IpAddress, target: IpAddress): Uint8Array {
  const destination = solicitedNodeGroup(target);
  return encodeEthernetFrame({
    destination: multicastMac(destination),
    source: mac,
    etherType: ethertypeIpv6,
    payload: encodeNeighborSolicitation({
      source,
      ...(source.value !== 0n && { sourceMac: mac }),
      destination,
      target,
    }),
  });
}

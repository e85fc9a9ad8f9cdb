/** What a BGPPeer means for its session and for its socket. */
import { isSameValue } from "../../base/index.ts";
import type { SessionSettings } from "../../protocols/bgp/index.ts";
import type { Peer } from "../../model/config/index.ts";
import { carriesFamily } from "../../announce/routes/index.ts";
import { formatAddress, type IpAddress, prefixContains } from "../../protocols/ip/index.ts";
import { type Interfaces, linkOf } from "./node-addresses.ts";

const defaultHoldSeconds = 90;
const restartSeconds = 120;

/** The address with its port, as metrics have it. */
export function peerText({ address, interface: name = "", port }: Peer): string {
  return `${address === undefined ? name : formatAddress(address)}:${port}`;
}

export function holdSecondsOf({ holdTimeSeconds = defaultHoldSeconds }: Peer): number {
  return Math.floor(holdTimeSeconds);
}

export function settingsOf(peer: Peer, nodeName: string): SessionSettings {
  const { keepaliveTimeSeconds, connectTimeSeconds } = peer;
  return {
    peer: peerText(peer),
    // BGP-80: the router sees this number alone.
    localAsn: peer.shownAsn ?? peer.localAsn,
    peerAsn: peer.dynamicAsn ?? peer.peerAsn,
    holdSeconds: holdSecondsOf(peer),
    nodeName,
    families: ([4, 6] as const).filter((family) => carriesFamily(peer, family)),
    hasPassword: peer.password !== "",
    ...(keepaliveTimeSeconds !== undefined && { keepaliveSeconds: keepaliveTimeSeconds }),
    ...(connectTimeSeconds !== undefined && { connectSeconds: connectTimeSeconds }),
    ...(peer.routerId && { routerId: peer.routerId }),
    ...(peer.gracefulRestart === true && { restartSeconds }),
    ...(peer.role && { role: peer.role }),
    isPasswordPadded: peer.password !== peer.password.trim(),
  };
}

/** The source of an Established session, among the addresses of the node. */
interface SourceInUse {
  readonly source: IpAddress;
  readonly interfaces: Interfaces;
}

/** Whether a socket that was made for one BGPPeer serves the other (BGP-20). */
export function keepsSocket(before: Peer, after: Peer, used: SourceInUse | undefined): boolean {
  const fields = [
    "address",
    "interface",
    "port",
    "vrf",
    "password",
    "tcpAo",
    "ttlSecurityHops",
  ] as const;
  const isSame = (field: keyof Peer): boolean => isSameValue(before[field], after[field]);
  if (!fields.every(isSame)) return false;
  if (isSame("source") && isSame("sourceAddress")) return true;
  return used !== undefined && namesSource(after, used);
}

/** False without a setting, as the kernel may then choose another address. */
function namesSource({ source: place, sourceAddress }: Peer, used: SourceInUse): boolean {
  if (place === undefined) return isSameValue(sourceAddress, used.source);
  return "interface" in place
    ? linkOf(used.source, used.interfaces)?.name === place.interface
    : prefixContains(place.subnet, used.source);
}

/** The setup of a node's network, as `metallb doctor` checks it. The node's speaker reports it. */

/** Settings below /proc/sys/net/ipv4/conf, for one interface or for `all`. Absent if they cannot be read. */
export interface Ipv4Settings {
  readonly arp_ignore?: number;
  readonly rp_filter?: number;
  readonly proxy_arp?: number;
}

export interface InterfaceSetup {
  readonly name: string;
  readonly kind?: "wifi" | "bridge";
  /** The interface that has this one as a port. */
  readonly master?: string;
  /** Whether the speaker answers ARP or NDP on it. */
  readonly answers: boolean;
  /** Present if it answers for one family only: 4 without a link-local address, 6 without broadcast. Older speakers lack it. */
  readonly answersOnly?: 4 | 6;
  /** IFF_PROMISC. The interface receives frames for other machines too. */
  readonly isPromiscuous: boolean;
  readonly subnets: readonly string[];
  /** The networks that the main table routes by it, if it has no IPv4 address; at most 100. */
  readonly routes?: readonly string[];
  readonly settings: Ipv4Settings;
}

export interface DefaultRoute {
  readonly gateway: string;
  readonly interface: string;
  /** Absent in older speakers. */
  readonly metric?: number;
}

export interface NodeNetwork {
  readonly interfaces: readonly InterfaceSetup[];
  /** The settings of `all`. */
  readonly settings: Ipv4Settings;
  readonly defaultRoutes: readonly DefaultRoute[];
  /** A program listens on TCP port 179. */
  readonly hasBgpListener: boolean;
  /** The addresses with which other programs have a connection on TCP port 179. Absent in older speakers. */
  readonly otherBgpPeers?: readonly string[];
  /** Why the speaker cannot open packet sockets, as an error code; absent: it can, or this is unknown. */
  readonly packetSocketError?: string;
}

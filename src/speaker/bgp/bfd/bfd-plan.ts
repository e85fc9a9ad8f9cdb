/** Which BFD sessions the peers of this node need, and of which kind (BFD-7, BFD-18). */
import type { ConnectionEnds } from "../../peering/peer-connection.ts";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import {
  formatAddress,
  type IpAddress,
  parseAddress,
  parsePrefix,
  prefixContains,
} from "../../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../../protocols/layer2/index.ts";
import type { BfdTask, EchoLink } from "./bfd-messages.ts";

/** What FRR uses for a session of MetalLB. Routers may send multihop packets with any TTL: BIRD takes 64. */
const defaults = { intervalMs: 300, echoMs: 50, multiplier: 3, minimumTtl: 1 };

export interface BfdSurroundings {
  readonly interfaces: readonly NetworkInterface[];
  /** Whether the kernel forwards what comes in on an interface; undefined: not known. */
  readonly isForwarding: (interfaceName: string) => boolean | undefined;
  /** The peers that were ever on a subnet of this node. They stay single-hop while their link is down. */
  readonly neighbors: Set<string>;
}

type Echo = Pick<BfdTask, "echoLink"> & {
  readonly settings: Pick<BfdTask["settings"], "echoMs" | "returnedEchoMs">;
};
const noEcho: Echo = { echoLink: undefined, settings: {} };

/** Routers expect BFD from the address of their neighbour. On an unnumbered link the interface decides it. */
function addressesOf(
  peer: Peer,
  ends: ConnectionEnds | undefined,
): Record<"address" | "sourceAddress", IpAddress | undefined> {
  const used = peer.address === undefined ? undefined : ends?.source;
  return { address: peer.address ?? ends?.router, sourceAddress: peer.sourceAddress ?? used };
}

function addressText(peer: Peer, address: IpAddress): string {
  return formatAddress(address) + (peer.address === undefined ? `%${peer.interface}` : "");
}

export class BfdPlan {
  readonly tasks = new Map<string, BfdTask>();
  /** Names of the BGPPeers of each task: those with one address share a session. */
  readonly peersOf = new Map<string, readonly string[]>();
  /** The reasons why echo mode does not work here, each with its fix. */
  readonly problems = new Set<string>();
  readonly #surroundings: BfdSurroundings;

  constructor(surroundings: BfdSurroundings) {
    this.#surroundings = surroundings;
  }

  /** Peers with the same address use the profile of the first one. An unnumbered peer needs the address of its router. */
  add(peer: Peer, profile: BfdProfile, ends?: ConnectionEnds): void {
    const { address, sourceAddress } = addressesOf(peer, ends);
    if (address === undefined) return;
    // A session from any address would have to be replaced, and routers may end BGP for that.
    const awaitsSource = ends !== undefined && peer.address !== undefined;
    if (awaitsSource && sourceAddress === undefined) return;
    // The BGP session reports a missing VRF.
    if (peer.vrf !== undefined && this.#vrfOf(peer) === undefined) return;
    const task = this.#taskFor(
      { ...peer, ...(sourceAddress && { sourceAddress }) },
      address,
      profile,
    );
    if (!this.tasks.has(task.id)) this.tasks.set(task.id, task);
    this.peersOf.set(task.id, [...(this.peersOf.get(task.id) ?? []), peer.name]);
  }

  /**
   * Keeps a session that is up and that no profile asks for any more, if the peer uses its addresses. FRR 8 and BIRD 2.0
   * end BGP when BFD stops, even by AdminDown (BFD-22).
   */
  keep(task: BfdTask, peer: Peer, ends?: ConnectionEnds): void {
    const { address, sourceAddress } = addressesOf(peer, ends);
    const isOfPeer =
      address !== undefined &&
      task.address === addressText(peer, address) &&
      task.source === (sourceAddress && formatAddress(sourceAddress)) &&
      task.vrf?.index === this.#vrfOf(peer)?.index;
    if (isOfPeer && !this.tasks.has(task.id)) this.tasks.set(task.id, task);
  }

  #taskFor(peer: Peer, peerAddress: IpAddress, profile: BfdProfile): BfdTask {
    const address = addressText(peer, peerAddress);
    const source = peer.sourceAddress && formatAddress(peer.sourceAddress);
    const isMultihop = this.#isMultihop(peer, peerAddress);
    const echo = profile.echoMode
      ? this.#echoFor(peer, peerAddress, profile)
      : this.#returnedEchoFor(peer, peerAddress, profile);
    const vrf = this.#vrfOf(peer);
    const where = vrf === undefined ? "" : ` in VRF ${vrf.index}`;
    return {
      id: `${address} from ${source ?? "any"}${where}${isMultihop ? ", multihop" : ""}`,
      ...(vrf && { vrf: { name: vrf.name, index: vrf.index } }),
      address,
      source,
      isMultihop,
      minimumTtl: profile.minimumTtl ?? defaults.minimumTtl,
      settings: {
        receiveMs: profile.receiveIntervalMs ?? defaults.intervalMs,
        transmitMs: profile.transmitIntervalMs ?? defaults.intervalMs,
        detectMultiplier: profile.detectMultiplier ?? defaults.multiplier,
        isPassive: profile.passiveMode,
        isIndependent: peer.gracefulRestart === true,
        ...echo.settings,
      },
      echoLink: echo.echoLink,
    };
  }

  /** The router must choose the same kind. It takes multihop for iBGP with a neighbour outside its subnets (BFD-7). */
  #isMultihop(peer: Peer, address: IpAddress): boolean {
    if (peer.address === undefined) return false;
    const { neighbors } = this.#surroundings;
    const name = `${formatAddress(address)} ${peer.vrf ?? ""}`;
    if (this.#interfaceTo(peer, address) !== undefined) neighbors.add(name);
    const isInternal = peer.dynamicAsn === "internal" || peer.peerAsn === peer.localAsn;
    return peer.ebgpMultiHop || (isInternal && !neighbors.has(name));
  }

  /** BFD-18: the peer's echo packets come back by the kernel, which has to forward them. */
  #echoFor(peer: Peer, address: IpAddress, profile: BfdProfile): Echo {
    const to = this.#interfaceTo(peer, address);
    const own = peer.sourceAddress ?? to?.address;
    const text = formatAddress(address);
    const echoMs = profile.echoIntervalMs ?? defaults.echoMs;
    const isNear = address.family === 4 && !this.#isMultihop(peer, address);
    if (!isNear || to?.link.mac === undefined || own === undefined) {
      const why = `BFD with ${text} runs without echo packets, which only reach IPv4 routers on a subnet of this node`;
      this.problems.add(`${why}: turn echoMode off in a BFDProfile for such peers`);
      return noEcho;
    }
    const { name, index: interfaceIndex, mac } = to.link;
    const echoLink: EchoLink = {
      interfaceIndex,
      interfaceName: name,
      mac,
      address: formatAddress(own),
    };
    if (this.#surroundings.isForwarding(name) !== false) {
      return { echoLink, settings: { echoMs, returnedEchoMs: echoMs } };
    }
    const setting = `net.ipv4.conf.${name}.forwarding`;
    const why = `this node returns no echo packets of ${text}, as ${setting} is 0`;
    this.problems.add(`${why}: set it to 1`);
    return { echoLink, settings: { echoMs } };
  }

  /** Without `echoMode` this node sends no echo packets, and the router may. */
  #returnedEchoFor(peer: Peer, address: IpAddress, profile: BfdProfile): Echo {
    const isNear = address.family === 4 && !this.#isMultihop(peer, address);
    const to = isNear ? this.#interfaceTo(peer, address) : undefined;
    if (to === undefined || this.#surroundings.isForwarding(to.link.name) !== true) return noEcho;
    return { ...noEcho, settings: { returnedEchoMs: profile.echoIntervalMs ?? defaults.echoMs } };
  }

  #vrfOf({ vrf }: Peer): NetworkInterface | undefined {
    return this.#surroundings.interfaces.find(({ name }) => name === vrf);
  }

  /** The interface of the peer's VRF with a subnet that has the address, and the node's address in it. */
  #interfaceTo(
    peer: Peer,
    address: IpAddress,
  ): { readonly link: NetworkInterface; readonly address: IpAddress | undefined } | undefined {
    const vrf = this.#vrfOf(peer);
    for (const link of this.#surroundings.interfaces) {
      if (link !== vrf && link.masterIndex !== vrf?.index) continue;
      for (const text of link.subnets ?? []) {
        const subnet = parsePrefix(text);
        if (subnet === undefined || !prefixContains(subnet, address)) continue;
        const own = link.addresses.map((address) => parseAddress(address));
        return { link, address: own.find((ip) => ip && prefixContains(subnet, ip)) };
      }
    }
    return undefined;
  }
}

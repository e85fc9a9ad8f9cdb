/** Which node of a simulated ring answers for which address, by the product's election and responders. */

import type { Pool } from "../../src/model/config/index.ts";
import { Electorate, ModernElection } from "../../src/announce/election/index.ts";
import {
  formatMac,
  type IpAddress,
  type MacAddress,
  parseAddress,
} from "../../src/protocols/ip/index.ts";
import { viewService } from "../../src/model/kube/index.ts";
import {
  type AnsweringAbility,
  AnnouncedAddresses,
  arp,
  ethertypeArp,
  ethertypeIpv6,
  ndp,
  type NdpInterface,
} from "../../src/protocols/layer2/index.ts";
import { arpRequestOperation, encodeArpPacket } from "../../src/protocols/layer2/arp-packet.ts";
import { broadcastMac, encodeEthernetFrame } from "../../src/protocols/layer2/ethernet-frame.ts";
import { multicastMac, solicitedNodeGroup } from "../../src/protocols/layer2/multicast-address.ts";
import { encodeNeighborSolicitation } from "../../src/protocols/layer2/ndp-packet.ts";
import type { RingSimulation } from "./ring-simulation.ts";
import type { SimulatedLinks } from "./simulated-links.ts";
import { addressOf, type SimulatedNode } from "./simulated-node.ts";

/** The client that sends the ARP requests and neighbour solicitations. */
const client = {
  mac: formatMac(Uint8Array.of(2, 1, 0, 0, 0, 1)),
  ip4: parseAddress("192.0.2.1")!,
  ip6: parseAddress("fe80::1")!,
};
const pool: Pool = {
  name: "lan",
  prefixes: [],
  autoAssign: true,
  avoidBuggyIps: false,
  bgpAdvertisements: [],
  l2Advertisements: [
    {
      name: "all",
      nodes: undefined,
      interfaces: undefined,
      serviceSelectors: [],
      preference: new Map(),
    },
  ],
};

/** The API server has all nodes. Which of them are alive is decided by the ring of the node that runs the election. */
class RingElectorate extends Electorate {
  readonly #names: ReadonlySet<string>;
  sees: (name: string) => boolean = () => false;
  hears: (name: string) => AnsweringAbility | undefined = () => undefined;

  constructor(names: Iterable<string>) {
    super(false);
    this.#names = new Set(names);
  }

  override get names(): ReadonlySet<string> {
    return this.#names;
  }

  override abilityOf(name: string): AnsweringAbility | undefined {
    return this.hears(name);
  }

  override isCandidate(name: string): boolean {
    return this.sees(name);
  }
}

interface Subject {
  readonly key: string;
  readonly ip: IpAddress;
  readonly decide: (name: string) => boolean;
}

export class SimulatedAnnouncers {
  readonly subjects: readonly Subject[];
  readonly #electorate: RingElectorate;
  readonly #announced: AnnouncedAddresses[];
  readonly #links: SimulatedLinks | undefined;

  /** `links` is given if links can fail while their nodes run. */
  constructor({ nodes }: RingSimulation, addresses: number, links?: SimulatedLinks) {
    this.#links = links;
    this.#electorate = new RingElectorate(nodes.map(({ name }) => name));
    // All nodes share one election object. It keeps only what depends on the names, so that has no effect on the
    // results.
    const election = new ModernElection(this.#electorate);
    this.#announced = nodes.map(() => new AnnouncedAddresses());
    this.subjects = Array.from({ length: addresses }, (_, index) => {
      // IPv4 and IPv6 in turn.
      const ip = parseAddress(
        index % 2 === 0 ? `192.0.2.${10 + index}` : `2001:db8::${10 + index}`,
      )!;
      const service = viewService({
        metadata: { namespace: "shop", name: `web${index}` },
        spec: {},
      });
      const endpoints = [{ isReady: true, canServe: true }];
      const subject = { service, ip, pool, endpoints };
      const decide = (name: string): boolean => election.elect(subject).owner === name;
      return { key: service.key, ip, decide };
    });
  }

  /** A new process announces nothing yet. */
  reset({ index }: SimulatedNode): void {
    this.#announced[index] = new AnnouncedAddresses();
  }

  /** Runs the election for all Services again, as a speaker does after each change of the ring. */
  follow(node: SimulatedNode): void {
    const electable = new Set(node.ring.electable());
    this.#electorate.sees = (name) => electable.has(name);
    this.#electorate.hears = (name) => this.#links?.abilityOf(node, name);
    const announced = this.#announced[node.index]!;
    for (const { key, ip, decide } of this.subjects) {
      const isOwner = decide(node.name);
      if (isOwner === announced.userCount(ip) > 0) continue;
      if (isOwner) announced.announce(key, ip, "all");
      else announced.withdraw(key);
    }
  }

  isAnnounced({ index }: SimulatedNode, subject: number): boolean {
    return this.#announced[index]!.userCount(this.subjects[subject]!.ip) > 0;
  }

  /** Whether the responder answers the request of a client. */
  answers({ index }: SimulatedNode, subject: number): boolean {
    const { ip } = this.subjects[subject]!;
    const announced = this.#announced[index]!;
    const on = lanInterface(index);
    const received = { bytes: ip.family === 4 ? arpRequest(ip) : solicitation(ip), packetType: 1 };
    const protocol = ip.family === 4 ? arp : ndp;
    return protocol.answer(received, on, announced).kind === "reply";
  }
}

function lanInterface(index: number): NdpInterface {
  return {
    index: 2,
    name: "eth0",
    mac: formatMac(Uint8Array.of(2, 0, ...addressOf(index))),
    isUp: true,
    canBroadcast: true,
    hasNoArp: false,
    operState: "up",
    addresses: [],
    linkLocal: { family: 6, value: (0xfe80n << 112n) + BigInt(index + 2) },
  };
}

function arpRequest(targetIp: IpAddress): Uint8Array {
  const payload = encodeArpPacket({
    operation: arpRequestOperation,
    senderMac: client.mac,
    senderIp: client.ip4,
    targetMac: formatMac(new Uint8Array(6)),
    targetIp,
  });
  return frameTo(broadcastMac, ethertypeArp, payload);
}

function solicitation(target: IpAddress): Uint8Array {
  const destination = solicitedNodeGroup(target);
  const ends = { source: client.ip6, sourceMac: client.mac, destination };
  const payload = encodeNeighborSolicitation({ ...ends, target });
  return frameTo(multicastMac(destination), ethertypeIpv6, payload);
}

function frameTo(destination: MacAddress, etherType: number, payload: Uint8Array): Uint8Array {
  return encodeEthernetFrame({ destination, source: client.mac, etherType, payload });
}

/** Layer 2 as a protocol: one elected node answers ARP and NDP for the addresses of a Service. */
import { type Config, spreadsAddresses } from "../../model/config/index.ts";
import { Balancers } from "../balancing/index.ts";
import {
  AddressClaims,
  type ElectionSubject,
  Electorate,
  type Layer2Candidate,
  layer2Candidates,
  LegacyElection,
  ModernElection,
  objectionToNode,
  PodRules,
  standingWords,
} from "../election/index.ts";
import {
  formatAddress,
  type IpAddress,
  prefixContains,
  isSameAddress,
} from "../../protocols/ip/index.ts";
import type { EventNote } from "../../model/kube/index.ts";
import { canAnswerNow } from "../../protocols/layer2/index.ts";
import type { OwnedService } from "../wire-checks/index.ts";
import { type Objection, takeoverMove } from "./address-move.ts";
import { AgreedOwners } from "./agreed-owners.ts";
import { type Elected, electLegacy, electModern, subjectOf } from "./layer2-elections.ts";
import {
  type ClaimedAddress,
  isOtherOwner,
  type OwnerRecord,
  type OwnerChange,
  OwnerTable,
} from "./owner-table.ts";
import type { AnnouncementDecision, Occasion, PassCause, Protocol, Review } from "./protocol.ts";
import { announcedOutsideSubnet, announceFailed, preemptIgnored } from "./service-events.ts";
import type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";
import type { AnnounceableService } from "./known-service.ts";
import type { Layer2Command } from "./protocol-commands.ts";
import type { ServiceAnnouncement } from "../../model/status/index.ts";
import type { AddressMove } from "../../model/speaker-api/index.ts";

export interface Layer2Options {
  readonly nodeName: string;
  /** `--ignore-exclude-lb` */
  readonly ignoresExcludeLabel: boolean;
  /** Gossip is on. Without it the API shows which nodes are ready, and no claims are known. */
  readonly hasGossip: boolean;
  /** They count until the first members are known. */
  readonly balancers?: Balancers;
}

export interface Layer2Payload {
  /** Names of interfaces that the advertisements list, including ones that this node does not have; undefined: all. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** This node has at least one of them. */
  readonly isReachable: boolean;
}

type Decision = AnnouncementDecision<Layer2Payload, Layer2Command>;

const name = "layer2";

export class Layer2Protocol implements Protocol<Layer2Payload, Layer2Command> {
  readonly name = name;
  readonly hasOneOwner = true;
  readonly #self: string;
  readonly #electorate: Electorate;
  readonly #elections: { readonly legacy: LegacyElection; readonly modern: ModernElection };
  readonly #owners = new OwnerTable();
  readonly #agreed: AgreedOwners;
  #alive: ReadonlySet<string> = new Set();
  #metallbSpeakers: ReadonlySet<string> = noNames;
  #absent: ReadonlySet<string> = noNames;
  /** Members that joined with the last event of the ring, or whose speaker came back. */
  #joined: ReadonlySet<string> = new Set();
  /** Names of this node's interfaces; undefined until they are known. */
  #interfaces: ReadonlySet<string> | undefined;
  #config: Config | undefined;

  constructor({ nodeName, ignoresExcludeLabel, hasGossip, balancers }: Layer2Options) {
    this.#self = nodeName;
    this.#electorate = new Electorate(ignoresExcludeLabel);
    if (balancers) this.#electorate.balancers = balancers;
    const claims = new AddressClaims();
    const modern = new ModernElection(this.#electorate, claims);
    this.#elections = { legacy: new LegacyElection(), modern };
    this.#agreed = new AgreedOwners({ nodeName, hasGossip, claims, election: modern });
  }

  /** If addresses are spread, each decision depends on all Services. So events that arrive together cause one pass. */
  get decidesTogether(): boolean {
    return spreadsAddresses(this.#config);
  }

  take(event: SpeakerEvent, config: Config | undefined): Review | undefined {
    this.#config = config;
    switch (event.kind) {
      case "node": {
        const effect = this.#electorate.setNode(event.name, event.node);
        if (config === undefined || !effect[config.generation]) return undefined;
        this.#agreed.touch();
        return { services: "all", cause: "node" };
      }
      case "members":
        return { services: "all", cause: this.#takeMembers(event) };
      case "claims":
        return { services: this.#agreed.take(event.claims), cause: "claims" };
      case "interfaces":
        return this.#takeInterfaces(event.names);
      case "continue":
        return undefined;
      default:
        this.#agreed.touch();
        return undefined;
    }
  }

  #takeMembers(members: Members): PassCause {
    const { alive, metallbSpeakers = noNames, abilities = new Map(), absent = noNames } = members;
    this.#electorate.balancers = new Balancers(alive, members.forwarding, absent);
    this.#electorate.podRules = new PodRules(members, this.#electorate.balancers);
    const { isOnlyOfLinks } = this.#electorate.setMembers(alive, abilities, metallbSpeakers);
    const isOfClaims = this.#agreed.setMembers(alive, metallbSpeakers);
    this.#agreed.touch();
    this.#joined = alive.difference(this.#alive).union(this.#absent.difference(absent));
    this.#absent = absent;
    this.#alive = alive;
    this.#metallbSpeakers = metallbSpeakers;
    if (isOfClaims) return "order";
    if (members.isOnlyOfAbsence) return "absence";
    return isOnlyOfLinks ? "link" : "ring";
  }

  /** Only Services whose advertisements list interfaces are affected. */
  #takeInterfaces(names: ReadonlySet<string>): Review | undefined {
    const before = this.#interfaces;
    this.#interfaces = names;
    if (before?.size === names.size && [...names].every((name) => before.has(name)))
      return undefined;
    const isConcerned = ({ owner, interfaces }: OwnerRecord): boolean =>
      owner === this.#self && interfaces !== undefined;
    const services = [...this.#owners]
      .filter(([, record]) => isConcerned(record))
      .map(([key]) => key);
    return { services, cause: "node" };
  }

  compare(services: () => Iterable<AnnounceableService>): Iterable<string> {
    const spreads = spreadsAddresses(this.#config);
    return this.#agreed.spread(() => (spreads ? subjectsOf(services(), this.#electorate) : []));
  }

  /** The Services whose addresses the node owns. */
  *ownedBy(node: string): IterableIterator<OwnedService> {
    for (const [service, { owner, ips, interfaces }] of this.#owners) {
      if (owner === node) yield { service, ips, owner, interfaces };
    }
  }

  ownerOf(service: string): string | undefined {
    return this.#owners.get(service)?.owner;
  }

  /** Every node's place in the election, with the reason. `hasReports`: speakers have reported their interfaces. */
  candidates(service: AnnounceableService, hasReports: boolean): readonly Layer2Candidate[] {
    const subject = subjectOf(service, this.#electorate);
    if (subject === undefined) return [];
    const contest = {
      generation: service.generation,
      electorate: this.#electorate,
      elections: this.#elections,
      hasReports,
      metallbSpeakers: this.#metallbSpeakers,
    };
    return layer2Candidates(contest, subject);
  }

  /** The claim that some speaker is to make so that the shares are even. Only addresses of custom resources have claims. */
  dueClaim(service: AnnounceableService): readonly [address: string, owner: string] | undefined {
    const subject =
      service.generation === "modern" ? subjectOf(service, this.#electorate) : undefined;
    const { claimed, claimant } = (subject && this.#elections.modern.elect(subject)) ?? {};
    return claimed === undefined || claimant === undefined ? undefined : [claimed, claimant];
  }

  report(): readonly SpeakerCommand[] {
    return this.#agreed.report();
  }

  statusOf({ interfaces, isReachable }: Layer2Payload): ServiceAnnouncement | undefined {
    return isReachable ? { interfaces } : undefined;
  }

  release(key: string, reason: string): readonly Layer2Command[] {
    if (reason === "serviceDeleted") {
      this.#elections.legacy.forget(key);
      this.#elections.modern.forget(key);
    }
    return this.#follow(key, this.#owners.set(key, undefined));
  }

  decide(service: AnnounceableService, occasion: Occasion): Decision {
    const elected = this.#unlessUnplugged(this.#elect(service), service, occasion);
    const { key } = service;
    const lastOwner = this.#lastOwner(service);
    const isOurs = elected.refusal === undefined;
    const from = isOurs && lastOwner !== this.#self ? lastOwner : undefined;
    const objection = from === undefined ? undefined : this.#objectionTo(from, service, elected);
    const change = this.#owners.set(key, {
      object: service.service.reference,
      ips: service.ips,
      owner: elected.owner,
      lastOwner: elected.owner ?? lastOwner,
      interfaces: elected.interfaces,
      standing: elected.standing,
      claim: this.#claimOf(elected, this.#owners.get(key)?.claim, objection !== undefined),
    });
    const commands = this.#follow(key, change);
    if (!isOurs) return { ...this.#withdrawal(service, elected, occasion), commands };
    const move =
      from === undefined
        ? undefined
        : takeoverMove({
            ...occasion,
            ...elected,
            service: key,
            ips: service.ips,
            from,
            to: this.#self,
            objection,
          });
    return { ...this.#announcement(service, elected), ...(move && { move }), commands };
  }

  /**
   * A speaker that has lost the others together with the link to an address's subnet takes nothing over there. It could
   * serve no client, and its gratuitous frames would redirect them when the cable is back (L2-234).
   */
  #unlessUnplugged(
    elected: Elected,
    { ips: [ip] }: AnnounceableService,
    { announced }: Occasion,
  ): Elected {
    const isNew = elected.refusal === undefined && announced === undefined;
    const ability =
      isNew && this.#alive.size === 1 ? this.#electorate.abilityOf(this.#self) : undefined;
    if (ability?.reportsLinks !== true || ip === undefined) return elected;
    const near = [...ability.interfaces.values()].filter(({ subnets }) =>
      subnets.some((subnet) => prefixContains(subnet, ip)),
    );
    if (near.length === 0 || near.some(canAnswerNow)) return elected;
    return { ...elected, owner: undefined, refusal: "notOwner", isToClaim: false };
  }

  /** Elections use the first address. If that changes, or the Service was created again (CTL-17), no address has moved. */
  #lastOwner({ key, ips, service }: AnnounceableService): string | undefined {
    const known = this.#owners.get(key);
    if (known === undefined || known.object.uid !== service.reference.uid) return undefined;
    return isSame(known.ips[0], ips[0]) ? known.lastOwner : undefined;
  }

  #objectionTo(
    node: string,
    { service, endpoints, generation }: AnnounceableService,
    elected: Elected,
  ): Objection | undefined {
    const subject = { service: service.view, endpoints };
    if (node === elected.standsInFor)
      return { because: "node", detail: "its speaker is absent, and the Service is balanced" };
    return (
      objectionToNode(this.#electorate, subject, { node, generation }) ?? elected.objectionTo(node)
    );
  }

  #announcement(service: AnnounceableService, elected: Elected): Decision {
    const { interfaces } = elected;
    const isReachable = this.#isReachable(interfaces);
    const notes = this.#notes(service, elected, isReachable);
    return { kind: "announce", payload: { interfaces, isReachable }, notes };
  }

  #withdrawal(service: AnnounceableService, elected: Elected, occasion: Occasion): Decision {
    const move = this.#joinedMove(service.key, elected, occasion);
    const { owner, refusal: reason = "notOwner" } = elected;
    const isHandedOver = owner !== undefined && !this.#cannotServe(service, occasion);
    return { kind: "withdraw", reason, isHandedOver, ...(move && { move }) };
  }

  #elect(service: AnnounceableService): Elected {
    const { generation } = service;
    const context = { self: this.#self, electorate: this.#electorate };
    return generation === "legacy"
      ? electLegacy(this.#elections.legacy, service, context)
      : electModern(this.#elections.modern, service, context);
  }

  /** Whether this node took the address over is known only in the first decision afterwards, so the result is kept. */
  #claimOf(
    { claimed: address, refusal, isToClaim, standsInFor }: Elected,
    before: ClaimedAddress | undefined,
    hasObjection: boolean,
  ): ClaimedAddress | undefined {
    if (address === undefined) return undefined;
    const isHeld = refusal === undefined && standsInFor === undefined;
    const wasTakenOver = before?.address === address && before.isTakenOver;
    return { address, isHeld, isTakenOver: isHeld && (hasObjection || wasTakenOver), isToClaim };
  }

  /** Returns commands for the parts that depend on the owner, if the change affects them. */
  #follow(key: string, change: OwnerChange): Layer2Command[] {
    const { after } = change;
    const uses = this.#agreed.follow(key, change);
    if (!isOtherOwner(change)) return uses;
    if (after?.owner === undefined) return [{ kind: "owner-changed", service: key }, ...uses];
    const { object, ips, owner, interfaces, standing } = after;
    const why = standing === undefined ? {} : { standing: standingWords[standing] };
    const owned = { service: key, ips, owner, interfaces, ...why };
    return [{ kind: "owner-changed", service: key, object, owned }, ...uses];
  }

  /**
   * The new owner cannot know the owner from before it joined the ring, so this node reports the move. In other cases
   * the new owner reports it, as it knows the reason.
   */
  #joinedMove(
    service: string,
    { owner: to, refusal, objectionTo }: Elected,
    { announced, isChanged, cause }: Occasion,
  ): AddressMove | undefined {
    if (to === undefined || announced === undefined || isChanged) return undefined;
    const hasJoined = ["ring", "order", "absence"].includes(cause) && this.#joined.has(to);
    // The ring was lost together with this node's link. The new owner was a member before, or reports the move itself.
    if (refusal !== "notOwner" || !hasJoined || objectionTo(this.#self)?.because === "link") {
      return undefined;
    }
    const ips = announced.ips.map(formatAddress);
    return { service, ips, from: this.#self, to, because: "joined" };
  }

  /** This node has no endpoint any more, so clients that still send to it would not be served. */
  #cannotServe({ service }: AnnounceableService, { cause }: Occasion): boolean {
    return cause === "endpoints" && service.view.externalTrafficPolicy === "Local";
  }

  /** L2-86: until the interfaces are known, the address counts as reachable. */
  #isReachable(interfaces: ReadonlySet<string> | undefined): boolean {
    const local = this.#interfaces;
    if (interfaces === undefined || local === undefined) return true;
    return [...interfaces].some((nic) => local.has(nic));
  }

  #notes(
    { service, ips, generation }: AnnounceableService,
    { standing }: Elected,
    isReachable: boolean,
  ): EventNote[] {
    const { reference } = service;
    const isOutside = standing === "outside-subnets";
    return [
      ...(isReachable ? [] : announceFailed(reference, this.#self, { ips, protocol: name })),
      ...(isOutside ? [announcedOutsideSubnet(reference, this.#self, ips)] : []),
      ...preemptIgnored(service, generation),
    ];
  }
}

type Members = Extract<SpeakerEvent, { kind: "members" }>;

const noNames: ReadonlySet<string> = new Set();

function isSame(a: IpAddress | undefined, b: IpAddress | undefined): boolean {
  return a !== undefined && b !== undefined && isSameAddress(a, b);
}

/** Addresses of the ConfigMap of v0.9.5 are never spread. */
function* subjectsOf(
  services: Iterable<AnnounceableService>,
  electorate: Electorate,
): Iterable<ElectionSubject> {
  for (const service of services) {
    const subject = subjectOf(service, electorate);
    if (subject !== undefined && service.generation === "modern") yield subject;
  }
}

/**
 * Assigns a speaker to check each Service's addresses: never the owner, and if possible one in the subnet of the address,
 * else in the owner's network. All speakers with the same knowledge choose alike.
 */
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { watchersOf, watchesBefore } from "../../protocols/ring/index.ts";
import type { WireReason } from "./condition-reasons.ts";

/** A Service with the node that owns its addresses. */
export interface OwnedService {
  /** `namespace/name` */
  readonly service: string;
  /** Never empty. The first address determines the asker, so Services that share it have the same one. */
  readonly ips: readonly IpAddress[];
  readonly owner: string;
  /** Names of interfaces that the owner's advertisements list; undefined: all interfaces. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** Why the node is the owner if not by MetalLB's order alone, as a condition's reason and in words. */
  readonly standing?: readonly [reason: WireReason, words: string];
}

interface Assigned {
  readonly owned: OwnedService;
  /** The speaker that checks the Service; the owner itself if there is no other speaker. */
  readonly asker: string;
  /** The choice by the owner's network alone, as released speakers make it. It stands unless it is outside the subnet. */
  readonly neighbour: string;
}

/** A choice among hundreds of speakers for each of ten thousand Services would take seconds. */
const maxInSubnet = 16;

const noServices: readonly OwnedService[] = [];

/**
 * Keeps the asker of each Service. A node's place in the order does not depend on the others, so when a speaker is
 * lost, only its Services get another asker.
 */
export class Assignments {
  readonly #self: string;
  readonly #services = new Map<string, Assigned>();
  /**
   * Services by address. These are lists, since nearly all have one entry, and ten thousand maps would take more memory
   * than all the rest.
   */
  readonly #byIp = new Map<string, readonly OwnedService[]>();
  readonly #neighboursOf: (node: string) => ReadonlySet<string>;
  readonly #connectedTo: (ip: IpAddress) => ReadonlySet<string> | undefined;
  #speakers: ReadonlySet<string>;
  /** By owner, the speakers from which its askers were chosen last. */
  #choices = new Map<string, ReadonlySet<string>>();
  /** By set of neighbours, those that are alive: owners in one network share a set. */
  #living = new Map<ReadonlySet<string>, ReadonlySet<string>>();

  /**
   * `neighboursOf`: speakers that are known to be in a network with the node, possibly including itself. `connectedTo`: those
   * in the subnet of the address, in the same order on all nodes.
   */
  constructor(
    self: string,
    neighboursOf: (node: string) => ReadonlySet<string>,
    connectedTo: (ip: IpAddress) => ReadonlySet<string> | undefined = () => undefined,
  ) {
    this.#self = self;
    this.#neighboursOf = neighboursOf;
    this.#connectedTo = connectedTo;
    this.#speakers = new Set([self]);
  }

  /** The number of addresses that have an owner. */
  get addressCount(): number {
    return this.#byIp.size;
  }

  /** Services that have the address, with any asker. */
  servicesWith(ip: string): readonly OwnedService[] {
    return this.#byIp.get(ip) ?? noServices;
  }

  ownedService(service: string): OwnedService | undefined {
    return this.#services.get(service)?.owned;
  }

  *ownedServices(): IterableIterator<OwnedService> {
    for (const { owned } of this.#services.values()) yield owned;
  }

  /** Whether this node checks the address, for at least one of its Services. */
  isCheckedHere(ip: string): boolean {
    return this.servicesWith(ip).some(
      ({ service }) => this.#services.get(service)?.asker === this.#self,
    );
  }

  /** The addresses that the node owns, each with its asker: the node itself if there is no other speaker. */
  *ownedBy(node: string): IterableIterator<readonly [ip: string, asker: string]> {
    for (const [ip, users] of this.#byIp) {
      const user = users.find(({ owner }) => owner === node);
      if (user !== undefined) yield [ip, this.askerOf(user.service) ?? node];
    }
  }

  /** The speaker that checks the Service's addresses; its owner if there is no other speaker. */
  askerOf(service: string): string | undefined {
    return this.#services.get(service)?.asker;
  }

  setService(owned: OwnedService): void {
    this.removeService(owned.service);
    this.#services.set(owned.service, this.#assign(owned, this.#neighbourFor(owned)));
    for (const ip of owned.ips) {
      const text = formatAddress(ip);
      this.#byIp.set(text, [...this.servicesWith(text), owned]);
    }
  }

  removeService(service: string): void {
    for (const ip of this.#services.get(service)?.owned.ips ?? []) {
      const text = formatAddress(ip);
      const others = this.servicesWith(text).filter((user) => user.service !== service);
      if (others.length === 0) this.#byIp.delete(text);
      else this.#byIp.set(text, others);
    }
    this.#services.delete(service);
  }

  /**
   * Takes the speakers that can ask; `isMoved`: neighbours have changed too. Returns the Services that this node checks
   * now and did not check before.
   */
  setSpeakers(speakers: ReadonlySet<string>, isMoved = false): OwnedService[] {
    const before = this.#speakers;
    const isSame =
      speakers.size === before.size && [...speakers].every((speaker) => before.has(speaker));
    this.#speakers = isSame ? this.#speakers : speakers;
    return isSame && !isMoved ? [] : this.chooseAgain();
  }

  /** To be called after neighbours changed. Returns the same as `setSpeakers`. */
  chooseAgain(): OwnedService[] {
    const before = this.#choices;
    this.#choices = new Map();
    this.#living = new Map();
    const gained: OwnedService[] = [];
    const added = new AddedNames();
    for (const [service, { owned, asker, neighbour }] of this.#services) {
      const choice = this.#choiceFor(owned.owner);
      const old = before.get(owned.owner);
      const isKept = old !== undefined && neighbour !== owned.owner && choice.has(neighbour);
      const next = isKept
        ? firstOf(owned, neighbour, added.since(old, choice))
        : this.#neighbourFor(owned);
      const now = this.#assign(owned, next);
      if (now.asker !== asker || next !== neighbour) this.#services.set(service, now);
      if (now.asker !== asker && now.asker === this.#self) gained.push(owned);
    }
    return gained;
  }

  #assign(owned: OwnedService, neighbour: string): Assigned {
    const inSubnet = owned.ips[0] && this.#connectedTo(owned.ips[0]);
    if (inSubnet === undefined || inSubnet.has(neighbour))
      return { owned, neighbour, asker: neighbour };
    const others = inSubnet
      .values()
      .filter((name) => name !== owned.owner && this.#speakers.has(name));
    const [asker = neighbour] = watchersOf(keyOf(owned), [...others.take(maxInSubnet)]);
    return { owned, neighbour, asker };
  }

  #neighbourFor(owned: OwnedService): string {
    const others = [...this.#choiceFor(owned.owner)].filter((name) => name !== owned.owner);
    return watchersOf(keyOf(owned), others)[0] ?? owned.owner;
  }

  /** Neighbours of the owner that are alive. Without any, all speakers: one may receive the owner's answers even so. */
  #choiceFor(owner: string): ReadonlySet<string> {
    const known = this.#choices.get(owner);
    if (known !== undefined) return known;
    const near = this.#neighboursOf(owner);
    const living =
      this.#living.get(near) ?? new Set([...near].filter((name) => this.#speakers.has(name)));
    this.#living.set(near, living);
    const isAny = living.size > (living.has(owner) ? 1 : 0);
    const choice = isAny ? living : this.#speakers;
    this.#choices.set(owner, choice);
    return choice;
  }
}

/**
 * The asker after speakers were added. It is compared with the new ones only, as a full choice for ten thousand
 * Services among a thousand nodes takes long.
 */
function firstOf(owned: OwnedService, asker: string, added: readonly string[]): string {
  let first = asker;
  const key = keyOf(owned);
  for (const name of added) {
    if (name !== owned.owner && watchesBefore(name, first, key)) first = name;
  }
  return first;
}

/** The names that a set has in addition to an earlier one; computed once for each pair of sets. */
class AddedNames {
  readonly #known = new Map<ReadonlySet<string>, Map<ReadonlySet<string>, readonly string[]>>();

  since(before: ReadonlySet<string>, now: ReadonlySet<string>): readonly string[] {
    if (before === now) return [];
    const ofBefore = this.#known.get(before) ?? new Map<ReadonlySet<string>, readonly string[]>();
    this.#known.set(before, ofBefore);
    const added = ofBefore.get(now) ?? [...now].filter((name) => !before.has(name));
    ofBefore.set(now, added);
    return added;
  }
}

function keyOf({ ips: [first] }: OwnedService): string {
  return first === undefined ? "" : formatAddress(first);
}

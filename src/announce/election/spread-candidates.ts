/**
 * The nodes that an address can be spread over: those that may announce it and can answer for it. They are found once
 * for similar addresses.
 */
import { formatPrefix, type Prefix, prefixContains } from "../../protocols/ip/index.ts";
import type { AnsweringAbility } from "../../protocols/layer2/index.ts";
import { equallyReady, type AdvertisedAddress } from "./advertised-readiness.ts";
import type { Electorate } from "./electorate.ts";

/** Used for one run of the spread only. */
export class SpreadCandidates {
  readonly #electorate: Electorate;
  readonly #bases = new Map<ReadonlySet<string>, Base>();

  constructor(electorate: Electorate) {
    this.#electorate = electorate;
  }

  /** The nodes of `base` for this address. Similar addresses usually get the same list object. */
  of(base: ReadonlySet<string>, advertised: AdvertisedAddress): readonly string[] {
    const known = this.#bases.get(base) ?? this.#look(base);
    this.#bases.set(base, known);
    const { candidates, subnets, lists } = known;
    const { ip, advertisements } = advertised;
    // The abilities of nodes depend only on the family of an address and on the subnets that contain it.
    const inSubnets = subnets.flatMap((subnet, index) => (prefixContains(subnet, ip) ? index : []));
    const likeness = `${ip.family} ${inSubnets.join(" ")}`;
    const alike = lists.get(advertisements) ?? new Map<string, readonly string[]>();
    const abilityOf = (name: string) => this.#electorate.abilityOf(name);
    const list = alike.get(likeness) ?? equallyReady(candidates, advertised, abilityOf);
    lists.set(advertisements, alike.set(likeness, list));
    return list;
  }

  #look(base: ReadonlySet<string>): Base {
    const candidates = [...base].filter((name) => this.#electorate.isCandidate(name));
    const abilities = candidates.flatMap((name) => this.#electorate.abilityOf(name) ?? []);
    return { candidates, subnets: subnetsOf(abilities), lists: new Map() };
  }
}

interface Base {
  readonly candidates: readonly string[];
  /** The subnets of all their interfaces, each once. */
  readonly subnets: readonly Prefix[];
  /** By advertisements, and then by the family and subnets of the address. */
  readonly lists: Map<AdvertisedAddress["advertisements"], Map<string, readonly string[]>>;
}

function subnetsOf(abilities: readonly AnsweringAbility[]): Prefix[] {
  const subnets = abilities.flatMap(({ interfaces }) =>
    [...interfaces.values()].flatMap((nic) => nic.subnets),
  );
  return [...new Map(subnets.map((subnet) => [formatPrefix(subnet), subnet])).values()];
}

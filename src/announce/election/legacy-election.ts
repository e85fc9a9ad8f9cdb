/**
 * The election of v0.9.5. It keeps the order of each Service, and computes digests only if the endpoints have changed.
 */
import { type AbilityOf, electAnswering, type AdvertisedAddress } from "./advertised-readiness.ts";
import { legacyEligibleNodes } from "./eligible-nodes.ts";
import { electionOrder, legacyElectionKey } from "./layer2-election.ts";
import type { Succession } from "./modern-election.ts";
import type { ServiceEndpoint } from "./service-endpoints.ts";

interface Ranking {
  readonly endpoints: readonly ServiceEndpoint[];
  readonly order: readonly string[];
}

/** The address with its advertisements, and the interfaces of the nodes. */
export interface AnsweringCheck {
  readonly advertised: AdvertisedAddress;
  readonly abilityOf: AbilityOf;
}

/** Leaves out the nodes that may not announce now, such as those with a dead speaker. */
type CandidatesIn = (order: readonly string[]) => readonly string[];

export class LegacyElection {
  readonly #rankings = new Map<string, Ranking>();

  /**
   * The first node of the order whose speaker is alive (L2-22, L2-48) and that can answer. Undefined if no speaker is
   * alive (L2-20). Without `answering` all nodes count as able.
   */
  elected(
    serviceKey: string,
    endpoints: readonly ServiceEndpoint[],
    candidatesIn: CandidatesIn,
    answering?: AnsweringCheck,
  ): string | undefined {
    const order = candidatesIn(this.#order(serviceKey, endpoints));
    if (answering === undefined) return order[0];
    return electAnswering(() => order, answering.advertised, answering.abilityOf).owner;
  }

  /** All candidates, in the order in which this election goes through them. */
  succession(
    serviceKey: string,
    endpoints: readonly ServiceEndpoint[],
    candidatesIn: CandidatesIn,
  ): Succession {
    const order = candidatesIn(this.#order(serviceKey, endpoints));
    const ownership = { keeps: false, spreads: false };
    return { ownership, order, spreadTo: undefined, keeper: undefined };
  }

  #order(serviceKey: string, endpoints: readonly ServiceEndpoint[]): readonly string[] {
    const known = this.#rankings.get(serviceKey);
    if (known?.endpoints === endpoints) return known.order;
    const order = electionOrder(legacyEligibleNodes(endpoints), legacyElectionKey(serviceKey));
    this.#rankings.set(serviceKey, { endpoints, order });
    return order;
  }

  /** Forgets a deleted Service. */
  forget(serviceKey: string): void {
    this.#rankings.delete(serviceKey);
  }
}

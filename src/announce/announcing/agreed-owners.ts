/**
 * Owners that the speakers choose by claims and by even shares, in addition to MetalLB's order. Produces the claims of
 * this node.
 */
import type { AddressClaims, ElectionSubject, ModernElection } from "../election/index.ts";
import type { ClaimChanges } from "../../protocols/ring/index.ts";
import { ClaimedAddresses } from "./claimed-addresses.ts";
import { ClaimsValidity } from "./claims-validity.ts";
import type { OwnerChange } from "./owner-table.ts";
import type { SpeakerCommand } from "./speaker-messages.ts";
import type { Layer2Command } from "./protocol-commands.ts";

export interface AgreedOwnersOptions {
  readonly nodeName: string;
  /** Gossip is on. Without it no claims of other speakers are known. */
  readonly hasGossip: boolean;
  readonly claims: AddressClaims;
  readonly election: ModernElection;
}

export class AgreedOwners {
  readonly #claims: AddressClaims;
  readonly #election: ModernElection;
  readonly #claimed = new ClaimedAddresses();
  readonly #validity: ClaimsValidity;
  /** The shares of addresses may have changed since the last call of `spread`. */
  #isSpreadOutdated = false;

  constructor({ nodeName, hasGossip, claims, election }: AgreedOwnersOptions) {
    this.#claims = claims;
    this.#election = election;
    this.#validity = new ClaimsValidity(nodeName, hasGossip);
    this.#claims.areValid = this.#validity.areValid;
  }

  /** To be called after an event that may change which node is to have an address. */
  touch(): void {
    this.#isSpreadOutdated = true;
  }

  /** Takes the members of the ring. Returns whether claims became valid or invalid. */
  setMembers(alive: ReadonlySet<string>, metallbSpeakers: ReadonlySet<string>): boolean {
    const { areValid } = this.#claims;
    this.#validity.setMembers(alive, metallbSpeakers);
    this.#claims.areValid = this.#validity.areValid;
    return areValid !== this.#claims.areValid;
  }

  /** Takes changed claims. Returns the keys of the Services with these addresses, which need a new decision. */
  take({ news, forgotten }: ClaimChanges): string[] {
    for (const address of forgotten) this.#claims.forget(address);
    return news.flatMap(({ address, owner }) => {
      this.#claims.set(address, owner);
      // A claim that agrees with the even shares changes no other address.
      if (this.#election.spreadOwner(address) !== owner) this.#isSpreadOutdated = true;
      return [...this.#claimed.servicesOf(address)];
    });
  }

  /**
   * Computes the owners of all spread addresses, if an event may have changed them. Returns the keys of Services whose
   * addresses are to move.
   */
  spread(subjects: () => Iterable<ElectionSubject>): string[] {
    if (!this.#isSpreadOutdated) return [];
    this.#isSpreadOutdated = false;
    const moved = this.#election.spread(subjects());
    return moved.flatMap((address) => [...this.#claimed.servicesOf(address)]);
  }

  /** Returns the changes for the ring after a decision about the Service. */
  follow(service: string, change: OwnerChange): Layer2Command[] {
    return this.#claimed.follow(service, change).map((use) => ({ kind: "use", use }));
  }

  /** Reports to users when claims become invalid, with the reason, and when they are valid again. */
  report(): SpeakerCommand[] {
    return this.#validity.report(this.#claimed.size > 0);
  }
}

/**
 * Which node owns the addresses of each Service. Other parts (events about moves, wire checks, claims) get the
 * difference that a decision makes, and keep no copy.
 */
import { isSameList, isSameValue } from "../../base/index.ts";
import type { OwnerStanding } from "../election/index.ts";
import { type IpAddress, isSameAddress } from "../../protocols/ip/index.ts";
import type { ObjectReference } from "../../model/kube/index.ts";

export interface OwnerRecord {
  readonly object: ObjectReference;
  /** Never empty; elections use the first. */
  readonly ips: readonly IpAddress[];
  /** Undefined: no node can be elected. */
  readonly owner: string | undefined;
  /** The last owner, which is kept while no node can be elected. */
  readonly lastOwner: string | undefined;
  /** Names that the advertisements of the owner list; undefined: all. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** Why the node is the owner if not by MetalLB's order alone; undefined: by the order. */
  readonly standing: OwnerStanding | undefined;
  /** Present if the owner of the address is claimed. */
  readonly claim: ClaimedAddress | undefined;
}

/** How this node uses the address of one Service if its owner is claimed. */
export interface ClaimedAddress {
  /** The address in canonical text. */
  readonly address: string;
  readonly isHeld: boolean;
  /** Another node owned it before and may not any more. */
  readonly isTakenOver: boolean;
  /** This node is to claim the address from its living owner, so that the shares are even. */
  readonly isToClaim: boolean;
}

export interface OwnerChange {
  readonly before: OwnerRecord | undefined;
  readonly after: OwnerRecord | undefined;
}

export class OwnerTable {
  readonly #services = new Map<string, OwnerRecord>();

  get(service: string): OwnerRecord | undefined {
    return this.#services.get(service);
  }

  [Symbol.iterator](): IterableIterator<[string, OwnerRecord]> {
    return this.#services.entries();
  }

  /** Undefined: the Service has no addresses that could have an owner. */
  set(service: string, after: OwnerRecord | undefined): OwnerChange {
    const before = this.#services.get(service);
    if (after === undefined) this.#services.delete(service);
    else this.#services.set(service, after);
    return { before, after };
  }
}

/** Whether the change matters outside: another owner, other addresses or interfaces, or another reason. */
export function isOtherOwner({ before, after }: OwnerChange): boolean {
  const [was, is] = [before, after].map((record) =>
    record?.owner === undefined ? undefined : record,
  );
  if (was === undefined || is === undefined) return was !== is;
  return (
    was.owner !== is.owner ||
    was.object.uid !== is.object.uid ||
    was.standing !== is.standing ||
    !isSameList(was.ips, is.ips, isSameAddress) ||
    !isSameValue(was.interfaces, is.interfaces)
  );
}

/** The owners of addresses by the claims of metallb-ts speakers. An election looks at them before MetalLB's order. */

export class AddressClaims {
  readonly #owners = new Map<string, string>();
  /**
   * False while the ring has a MetalLB speaker. It knows only the order, and would announce an address beside its
   * owner.
   */
  areValid = true;

  /** The owner by canonical text of the address. Undefined if there is no claim, or claims do not count now. */
  ownerOf(address: string): string | undefined {
    return this.areValid ? this.#owners.get(address) : undefined;
  }

  set(address: string, owner: string): void {
    this.#owners.set(address, owner);
  }

  forget(address: string): void {
    this.#owners.delete(address);
  }
}

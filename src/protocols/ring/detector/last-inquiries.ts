/**
 * The last inquiries about suspects, before memberlist's detector declares them dead, and whether a member was reached.
 */

interface LastInquiry {
  readonly sinceMs: number;
  isAlive: boolean;
}

/** Every inquiry has ended by then. */
export const lastInquiryMs = 1000;
/** A suspect that refutes leaves its inquiry behind. Its result must not count for a suspicion hours later. */
const validForMs = 2 * lastInquiryMs;

export class LastInquiries {
  readonly #inquiries = new Map<string, LastInquiry>();

  begin(name: string, nowMs: number): void {
    this.#inquiries.set(name, { sinceMs: nowMs, isAlive: false });
  }

  /** This speaker or another member has reached the suspect. */
  foundAlive(name: string): void {
    const inquiry = this.#inquiries.get(name);
    if (inquiry !== undefined) inquiry.isAlive = true;
  }

  /** Whether the suspect is alive. Undefined if there was no recent inquiry. */
  end(name: string, nowMs: number): boolean | undefined {
    const inquiry = this.#inquiries.get(name);
    this.#inquiries.delete(name);
    const isValid = inquiry !== undefined && nowMs - inquiry.sinceMs <= validForMs;
    return isValid ? inquiry.isAlive : undefined;
  }

  forget(name: string): void {
    this.#inquiries.delete(name);
  }
}

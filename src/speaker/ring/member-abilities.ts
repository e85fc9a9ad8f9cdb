/** What the metallb-ts speakers publish about their interfaces. */

import { type AnsweringAbility, parseAbility } from "../../protocols/layer2/index.ts";
import type { Ring } from "../../protocols/ring/index.ts";

/** The field of a member's metadata that holds it. */
export const abilityField = "l2";

interface Read {
  readonly text: string;
  readonly ability: AnsweringAbility;
}

/** Parses each text once, so that an unchanged ability stays the same object. */
export class MemberAbilities {
  #known = new Map<string, Read>();

  /** Abilities by member name. MetalLB speakers have no entry, nor do metallb-ts speakers that do not publish theirs. */
  of(ring: Pick<Ring, "electable" | "speakerMeta">): ReadonlyMap<string, AnsweringAbility> {
    const known = new Map<string, Read>();
    for (const name of ring.electable()) {
      const text = ring.speakerMeta(name)?.fields.get(abilityField);
      if (text === undefined) continue;
      const before = this.#known.get(name);
      const isSame = before?.text === text;
      known.set(name, isSame ? before : { text, ability: parseAbility(text) });
    }
    this.#known = known;
    return new Map([...known].map(([name, { ability }]) => [name, ability]));
  }
}

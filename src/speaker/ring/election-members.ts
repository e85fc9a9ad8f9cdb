/** Derives from the ring who takes part in elections, and whether that has changed. It has no effects. */

import { forwardingField } from "../../announce/balancing/index.ts";
import { podRulesField } from "../../announce/election/index.ts";
import { type AnsweringAbility, parseAbility } from "../../protocols/layer2/index.ts";
import type { Ring } from "../../protocols/ring/index.ts";
import type { RingMembers } from "../core/speaker-observer.ts";
import { memberMacs } from "./member-macs.ts";

/** The field of a member's metadata that says on which interfaces it can answer. */
export const abilityField = "l2";

interface ParsedAbility {
  readonly text: string;
  readonly ability: AnsweringAbility;
}

export class ElectionMembers {
  readonly #ring: Ring;
  #abilities = new Map<string, ParsedAbility>();
  /** The nodes of the last election with their metadata; undefined: the next one is due in any case. */
  #lastNodes: string | undefined;
  #lastAbsent: ReadonlySet<string> = new Set();

  constructor(ring: Ring) {
    this.#ring = ring;
  }

  /** Makes the next election due, even with the same members. */
  repeat(): void {
    this.#lastNodes = undefined;
  }

  /**
   * By member name. MetalLB speakers have no entry, nor do metallb-ts speakers that do not publish theirs. Each text is
   * parsed once, so that an unchanged ability stays the same object.
   */
  abilities(): ReadonlyMap<string, AnsweringAbility> {
    const known = new Map<string, ParsedAbility>();
    for (const name of this.#ring.electable()) {
      const text = this.#ring.speakerMeta(name)?.fields.get(abilityField);
      if (text === undefined) continue;
      const before = this.#abilities.get(name);
      const isSame = before?.text === text;
      known.set(name, isSame ? before : { text, ability: parseAbility(text) });
    }
    this.#abilities = known;
    return new Map([...known].map(([name, { ability }]) => [name, ability]));
  }

  /**
   * Undefined if no election is due. A speaker that goes and comes back while its node stays moves only balanced
   * addresses, and repeats no gratuitous ARP.
   */
  next(alive: ReadonlySet<string>, nowMs: number): Omit<RingMembers, "abilities"> | undefined {
    const ring = this.#ring;
    const forwardingOf = (name: string) => ring.speakerMeta(name)?.fields.get(forwardingField);
    const nodes = [...alive]
      .sort()
      .map((name) => `${name} ${ring.speakerMeta(name)?.text}`)
      .join("\n");
    const absent = new Set(
      ring
        .absent(nowMs)
        .map(({ member }) => member.name)
        .filter(forwardingOf),
    );
    const isOnlyOfAbsence = nodes === this.#lastNodes;
    if (isOnlyOfAbsence && absent.symmetricDifference(this.#lastAbsent).size === 0)
      return undefined;
    this.#lastNodes = nodes;
    this.#lastAbsent = absent;
    const metallbSpeakers = new Set(ring.metallbSpeakers());
    const speakers = new Set([...alive].filter((name) => !metallbSpeakers.has(name)));
    const forwarding = this.#valuesOf(forwardingField, speakers);
    const podRules = this.#valuesOf(podRulesField, speakers);
    const members = { alive, speakers, metallbSpeakers, macs: memberMacs(ring) };
    return { kind: "members", ...members, forwarding, podRules, absent, isOnlyOfAbsence };
  }

  /** By name, for the members that have the field. */
  #valuesOf(field: string, members: Iterable<string>): ReadonlyMap<string, string> {
    const values = new Map<string, string>();
    for (const name of members) {
      const text = this.#ring.speakerMeta(name)?.fields.get(field);
      if (text !== undefined) values.set(name, text);
    }
    return values;
  }
}

/** Builds the conditions of a Service's status object from the results of wire checks and the known conflicts. */

import { linksOf, whyUnanswered } from "../../announce/announcing/index.ts";
import { andMore } from "../../base/index.ts";
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import {
  announcedBy,
  type Conflict,
  namedMac,
  outsideSubnetFix,
  seenWithoutOthers,
  seenOfService,
  type OwnedService,
  type WireCheck,
  type WireCondition,
} from "../../announce/wire-checks/index.ts";
import type { ConflictWatch } from "./conflict-watch.ts";
import type { SetupConflicts } from "./setup-conflicts.ts";

export interface WireConditionsOptions {
  readonly self: string;
  readonly check: Pick<WireCheck, "assignments" | "resultOf" | "networks">;
  readonly conflicts: Pick<ConflictWatch, "conflicts" | "causeOf" | "nodeWith">;
  readonly setup: Pick<SetupConflicts, "of">;
  /** Whether the configuration is the ConfigMap of v0.9.5. */
  readonly isLegacy: () => boolean;
}

/** It names no node, so that another speaker that takes over the check has nothing to write. */
export const portChecksOff: WireCondition = {
  type: "Reached",
  status: "Unknown",
  reason: "NotChecked",
  message: "unknown, the speaker that checks the address has --port-check=false",
};

/** They replace what a status object says about an earlier Service of this name, and are written nowhere else. */
export const notCheckedYet = (["Seen", "Reached"] as const).map((type): WireCondition => ({
  type,
  status: "Unknown",
  reason: "NotChecked",
  message: "unknown, the Service is new and was not checked yet",
}));

export class WireConditions {
  readonly #options: WireConditionsOptions;
  /** The Services whose last condition Announced was False. */
  readonly #unanswered = new Set<string>();

  constructor(options: WireConditionsOptions) {
    this.#options = options;
  }

  announcedOf(owned: OwnedService): WireCondition {
    const condition = this.#announced(owned);
    if (condition.status === "False") this.#unanswered.add(owned.service);
    else this.#unanswered.delete(owned.service);
    return condition;
  }

  /** The owner has gained or lost a family since `announcedOf`, which need not change the result of a check. */
  isAnnouncedOutdated(owned: OwnedService): boolean {
    return this.#unanswered.has(owned.service) !== (this.#announced(owned).status === "False");
  }

  forget(service: string): void {
    this.#unanswered.delete(service);
  }

  #announced(owned: OwnedService): WireCondition {
    const links = linksOf(this.#options.check.networks.abilityOf(owned.owner));
    const { interfaces } = owned;
    return announcedBy(owned, ({ family }) => whyUnanswered({ interfaces, links }, family));
  }

  /** Undefined: not all addresses were checked yet. */
  seenOf(owned: OwnedService): WireCondition | undefined {
    const { ips, owner } = owned;
    const { check, conflicts } = this.#options;
    const results = ips.map(formatAddress).flatMap((ip) => {
      const result = check.resultOf(ip);
      return result === undefined ? [] : [[ip, result] as const];
    });
    const nodeWith = (mac: MacAddress) => conflicts.nodeWith(mac);
    const seen = results.length < ips.length ? undefined : seenOfService(owner, results, nodeWith);
    const otherAnswers = new Set(
      results.flatMap(([, result]) => result.otherAnswers.map(({ mac }) => mac)),
    );
    const causes = this.#reported(ips).filter(({ mac }) => otherAnswers.has(mac));
    const message = [`${seen?.message}${this.#causesOf(causes)}`, this.outsideFixOf(owned) ?? []];
    return seen && { ...seen, message: message.flat().join("; ") };
  }

  /** Undefined unless the owner was found outside of the subnet of an address. */
  outsideFixOf({ ips, standing }: OwnedService): string | undefined {
    const { check, isLegacy } = this.#options;
    const ip = ips.find((own) => check.resultOf(formatAddress(own))?.why === "outside");
    if (ip === undefined) return undefined;
    return outsideSubnetFix({
      inside: andMore([...(check.networks.of(ip)?.nodes ?? [])], 3),
      isLegacy: isLegacy(),
      isSubnetAware: standing?.[0] === "OutsideSubnets",
    });
  }

  /** Undefined: no other machine uses the addresses, and this node's setup causes no conflict. */
  conflictOf(owned: OwnedService): WireCondition | undefined {
    const { conflicts, setup } = this.#options;
    const reported = this.#reported(owned.ips);
    const faults = setup.of(owned);
    const reason = reported.length > 0 ? "AnotherMachine" : faults[0]?.reason;
    if (reason === undefined) return undefined;
    const byCause = Map.groupBy(reported, (conflict) => this.#causesOf([conflict]));
    const others = [...byCause].map(([cause, all]) => {
      const uses = all.map(
        ({ mac, kind, ip }) => `${namedMac(mac, conflicts.nodeWith(mac))} ${kind} ${ip}`,
      );
      return `${uses.join("; ")}${cause}`;
    });
    const message = [...others, ...faults.map((fault) => fault.message)].join("; ");
    return { type: "Conflict", status: "True", reason, message };
  }

  #reported(ips: readonly IpAddress[]): Conflict[] {
    const { conflicts } = this.#options.conflicts;
    return ips.flatMap((ip) => [...conflicts.reportedFor(formatAddress(ip))]);
  }

  /** The known causes, each once. */
  #causesOf(reported: readonly Conflict[]): string {
    const found = reported.map((conflict) => this.#options.conflicts.causeOf(conflict));
    const texts = found.flatMap(({ isFound, fix }) => (isFound ? `: ${fix}` : []));
    return [...new Set(texts)].join("");
  }

  /** The conditions that this node, as the owner, knows before any check. They are part of the Service's first status. */
  first(service: string): readonly WireCondition[] {
    const { self, check } = this.#options;
    const owned = check.assignments.ownedService(service);
    if (owned === undefined || owned.owner !== self) return [];
    const isAlone = check.assignments.askerOf(service) === self;
    const reported = [isAlone ? seenWithoutOthers(owned) : undefined, this.conflictOf(owned)];
    return [this.announcedOf(owned), ...reported.filter((condition) => condition !== undefined)];
  }
}

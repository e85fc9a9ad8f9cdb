/** Keeps the routes of one session: those that can be sent, those that were sent, and those that the peer returns. */
import { type Family, isLinkLocal } from "../ip/index.ts";
import { AdvertisedRoutes } from "./advertised-routes.ts";
import type { Capabilities } from "./capabilities.ts";
import { PrefixSet } from "./prefix-set.ts";
import { encodeRefreshMark } from "./refresh-message.ts";
import { isForCustomers } from "./roles.ts";
import type { RouteTable } from "./route-table.ts";
import type { LocalEnd, SessionOptions } from "./session-messages.ts";
import { decodeUpdate, encodeEndOfRib, type Route, type SessionFacts } from "./update-message.ts";

type RouteOptions = Pick<SessionOptions, "localAsn" | "families" | "role">;

export class RouteExchange {
  #options: RouteOptions;
  readonly #advertised = new AdvertisedRoutes();
  /** Prefixes that the peer sends back. */
  #taken = new PrefixSet();
  #agreed: Capabilities = { families: [], asn: undefined };
  /** The agreed families that the session carries and has a next hop for. */
  #families: readonly Family[] = [];
  /** A family that both sides support, but for which the interface of this node has no address (BGP-73). */
  #familyWithoutNextHop: Family | undefined;
  /** Families whose routes the peer has asked for again. */
  readonly #asked = new Set<Family>();
  #facts: SessionFacts;
  /** Sessions with the same text can send the same messages. */
  #factsText = "";

  constructor(options: RouteOptions) {
    this.#options = options;
    const { localAsn } = options;
    this.#facts = {
      localAsn,
      isInternal: false,
      hasLongAsn: false,
      isForCustomers: false,
      nextHops: {},
    };
  }

  get wantedCount(): number {
    return this.#advertised.wantedCount;
  }

  get sentCount(): number {
    return this.#advertised.sentCount;
  }

  /** The prefixes that the peer has from us, and those of them that it sent back. */
  prefixes(): { readonly sent: readonly string[]; readonly taken: readonly string[] } {
    const { announced, texts: sent } = this.#advertised.sent();
    const { size } = this.#taken;
    if (size === 0 || size === sent.length) return { sent, taken: size === 0 ? [] : sent };
    return { sent, taken: sent.filter((_, at) => this.#taken.has(announced[at]!.prefix)) };
  }

  get familyWithoutNextHop(): Family | undefined {
    return this.#familyWithoutNextHop;
  }

  get takenCount(): number {
    return this.#taken.size;
  }

  /** Sets all routes that the peer should have. */
  want(routes: readonly Route[] | RouteTable): void {
    this.#advertised.want(routes);
  }

  /** Begins a session, in which the peer has no routes yet. `agreed`: the capabilities of both sides. */
  begin(asn: number, agreed: Capabilities, local: LocalEnd): void {
    const { localAsn, role } = this.#options;
    const isInternal = asn === localAsn;
    this.#facts = {
      localAsn,
      isInternal,
      hasLongAsn: agreed.asn !== undefined,
      isForCustomers: !isInternal && isForCustomers(role),
      nextHops: {},
    };
    this.#agreed = agreed;
    this.end();
    this.setLocal(local);
  }

  /** The session is over, so changes need not be remembered for the peer. */
  end(): void {
    this.#taken = new PrefixSet();
    this.#asked.clear();
    this.#advertised.forgetSent();
  }

  /** Takes effect with the next `setLocal` or `begin`. */
  setOptions(options: RouteOptions): void {
    this.#options = options;
  }

  /** Chooses the next hops. The routes of a family whose next hop changes are sent again, or withdrawn (BGP-73). */
  setLocal(local: LocalEnd): void {
    const nextHops = nextHopsOf(local, this.#agreed.extendedNextHop === true);
    const wanted = this.#options.families.filter((family) =>
      this.#agreed.families.includes(family),
    );
    const families = wanted.filter((family) => nextHops[family] !== undefined);
    for (const family of this.#agreed.families) {
      const before = this.#families.includes(family) ? this.#facts.nextHops[family] : undefined;
      const now = families.includes(family) ? nextHops[family] : undefined;
      // A link-local next hop is the address of the connection, so it does not change.
      if (before?.value !== now?.value) this.#advertised.repeat(family);
    }
    this.#facts = { ...this.#facts, nextHops };
    this.#factsText = JSON.stringify(this.#facts, (_, value: unknown) =>
      typeof value === "bigint" ? String(value) : value,
    );
    this.#families = families;
    this.#familyWithoutNextHop = wanted.find((family) => nextHops[family] === undefined);
  }

  /** The peer wants all routes of a family again. */
  resend(family: Family): void {
    if (this.#families.includes(family)) this.#asked.add(family);
  }

  /** Returns the UPDATEs that bring the peer up to date. */
  difference(): readonly Uint8Array[] {
    const asked = [...this.#asked];
    this.#asked.clear();
    for (const family of asked) this.#advertised.repeat(family);
    const updates = this.#updates();
    if (this.#agreed.enhancedRefresh !== true) return updates;
    const marks = (kind: "begin" | "end"): Uint8Array[] =>
      asked.map((family) => encodeRefreshMark(family, kind));
    return [...marks("begin"), ...updates, ...marks("end")];
  }

  #updates(): readonly Uint8Array[] {
    const difference = this.#advertised.take(this.#families);
    if (this.#taken.size > 0) {
      for (const prefix of difference.withdrawn) this.#taken.set(prefix, false);
    }
    return difference.encode(this.#facts, this.#factsText);
  }

  get familiesLeftOut(): readonly Family[] {
    return this.#options.families.filter(
      (family) => !this.#families.includes(family) && this.#advertised.countWanted(family) > 0,
    );
  }

  /** Why routes of a family are left out, in words. */
  get leftOut(): string | undefined {
    const texts = this.familiesLeftOut.map((family) => {
      const count = this.#advertised.countWanted(family);
      const why =
        family === this.#familyWithoutNextHop
          ? `this node has no IPv${family} address there`
          : `the router does not offer IPv${family}`;
      return `IPv${family} prefixes not sent: ${count}, as ${why}`;
    });
    const { oversizedCount } = this.#advertised;
    if (oversizedCount > 0) {
      texts.push(
        `prefixes not sent: ${oversizedCount}, as their communities do not fit into a message`,
      );
    }
    return texts.length === 0 ? undefined : texts.join("; ");
  }

  /** A restarting router waits for it in every agreed family, also in one that has no routes (RFC 4724, section 4). */
  endOfRib(): readonly Uint8Array[] {
    return this.#agreed.families.map(encodeEndOfRib);
  }

  /** Routers advertise only routes that they use. So a prefix that comes back was accepted (BGP-58). */
  observe(update: Uint8Array): void {
    const { announced, withdrawn } = decodeUpdate(update);
    announced.forEach((prefix) => {
      if (this.#advertised.has(prefix)) this.#taken.set(prefix, true);
    });
    for (const prefix of withdrawn) this.#taken.set(prefix, false);
  }
}

function nextHopsOf({ address, others }: LocalEnd, isExtended: boolean): SessionFacts["nextHops"] {
  const other = others.find(({ family }) => family !== address.family);
  if (address.family === 4) return { 4: address, ...(other && { 6: other }) };
  const global = isLinkLocal(address) ? others.find(({ family }) => family === 6) : undefined;
  const ipv6 = global === undefined ? address : { ...global, linkLocal: address };
  // An IPv4 route may have an IPv6 next hop only if both sides have that capability (RFC 8950).
  const ipv4 = isExtended ? ipv6 : other;
  return { 6: ipv6, ...(ipv4 && { 4: ipv4 }) };
}

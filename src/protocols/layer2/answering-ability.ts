/**
 * Which interfaces of a node can answer for addresses, and in which subnets they are. metallb-ts speakers send this to each
 * other as a short text:
 *
 *     eth0:192.168.1.0/24,2001:db8::/64;eth1!carrier:10.0.0.0/8;eth2?/4;*
 *
 * Each interface has its name, its state and its subnets. `?`: it came back a moment ago. `!` and a reason: it cannot answer.
 * `/4` or `/6`: it answers for that family only. `*`: there are more interfaces, without subnets. `*:*`: there are more
 * interfaces of any kind. `+` at the beginning: the node counts as able to answer, whatever its links do.
 * `kube-proxy!down` is no interface, but the reason why the working ones have `?`.
 */

import { type Family, formatPrefix, parsePrefix, type Prefix } from "../ip/index.ts";

/** No carrier; set down; or deleted, a port of another interface, or without ARP. */
const failures = ["carrier", "down", "gone"] as const;

export type LinkFailure = (typeof failures)[number];

export interface InterfaceAbility {
  readonly name: string;
  /** `settling`: the link came back a short while ago, and counts only if no other node has a better one. */
  readonly link: "up" | "settling" | LinkFailure;
  /** The address families that the interface answers for while it is up: 4 by ARP, 6 by NDP. Never empty. */
  readonly families: readonly Family[];
  /** The subnets of its global addresses. A failed interface keeps the last ones. */
  readonly subnets: readonly Prefix[];
}

export interface AnsweringAbility {
  /** False: the node counts as able whatever its links do, like a node with a MetalLB speaker. */
  readonly reportsLinks: boolean;
  /** By name. */
  readonly interfaces: ReadonlyMap<string, InterfaceAbility>;
  /** Whether the text had no room for some interfaces, and for which kind. */
  readonly others: "none" | "without-subnets" | "any";
  /** Its working interfaces are `settling` for this reason, so that earlier releases elect the same owners. */
  readonly isKubeProxyDown?: true;
}

/** Nothing is known, so the node counts as able to answer on any interface. */
export const unknownAbility: AnsweringAbility = {
  reportsLinks: true,
  interfaces: new Map(),
  others: "any",
};

const bothFamilies: readonly Family[] = [4, 6];
const moreMarks = { none: "", "without-subnets": "*", any: "*:*" } as const;
/** The length of the longest mark with its separator. */
const markChars = 4;
/** Earlier releases read it as a failed interface without a subnet, which has no effect. */
const kubeProxyMark = "kube-proxy!down";

export function canAnswerNow({ link }: InterfaceAbility): boolean {
  return link === "up" || link === "settling";
}

/**
 * Formats the ability as at most `maxChars` characters of printable ASCII. If that is too short, the least useful
 * interfaces are left out, and a mark says so: first those without a subnet, and last those that can answer and have
 * one.
 */
export function formatAbility(ability: AnsweringAbility, maxChars: number): string {
  const { reportsLinks, interfaces } = ability;
  let { others } = ability;
  let left = maxChars - (reportsLinks ? 0 : 1) - markChars;
  if (ability.isKubeProxyDown) left -= kubeProxyMark.length + 1;
  const included: InterfaceAbility[] = [];
  for (const nic of [...interfaces.values()].sort((a, b) => usefulness(b) - usefulness(a))) {
    left -= itemOf(nic).length + 1;
    if (left >= 0) included.push(nic);
    else if (nic.subnets.length > 0) others = "any";
    else if (others === "none" && canAnswerNow(nic)) others = "without-subnets";
  }
  const items = included.sort((a, b) => (a.name < b.name ? -1 : 1)).map(itemOf);
  if (ability.isKubeProxyDown) items.push(kubeProxyMark);
  const mark = moreMarks[others];
  return `${reportsLinks ? "" : "+"}${[...items, ...(mark === "" ? [] : [mark])].join(";")}`;
}

/** Never throws. A text that cannot be read, for instance of a later version, means that nothing is known. */
export function parseAbility(text: string): AnsweringAbility {
  const reportsLinks = !text.startsWith("+");
  const interfaces = new Map<string, InterfaceAbility>();
  let others: AnsweringAbility["others"] = "none";
  const items = new Set(text.slice(reportsLinks ? 0 : 1).split(";"));
  const isKubeProxyDown = items.delete(kubeProxyMark);
  for (const item of items) {
    if (item === moreMarks.any) others = "any";
    else if (item === moreMarks["without-subnets"]) others = "without-subnets";
    else if (item !== "") {
      const ability = readItem(item);
      if (ability === undefined) return { ...unknownAbility, reportsLinks };
      interfaces.set(ability.name, ability);
    }
  }
  return { reportsLinks, interfaces, others, ...(isKubeProxyDown && { isKubeProxyDown }) };
}

function usefulness(ability: InterfaceAbility): number {
  return (ability.subnets.length > 0 ? 2 : 0) + (canAnswerNow(ability) ? 1 : 0);
}

function itemOf({ name, link, families, subnets }: InterfaceAbility): string {
  const state = link === "up" ? "" : link === "settling" ? "?" : `!${link}`;
  const only = families.length === 1 ? `/${families[0]}` : "";
  const list = subnets.length === 0 ? "" : `:${subnets.map(formatPrefix).join(",")}`;
  return `${encodeName(name)}${state}${only}${list}`;
}

const itemPattern = /^([\w.%-]+)(\?|![a-z]+)?(?:\/([46]))?(?::(.+))?$/;

function readItem(item: string): InterfaceAbility | undefined {
  const [, written = "", state = "", only, list] = itemPattern.exec(item) ?? [];
  const name = decodeName(written);
  const link = linkOf(state);
  const subnets = list?.split(",").map(parsePrefix) ?? [];
  if (name === undefined || link === undefined) return undefined;
  if (!subnets.every((subnet) => subnet !== undefined)) return undefined;
  const families = only === undefined ? bothFamilies : [Number(only) as Family];
  return { name, link, families, subnets };
}

function linkOf(state: string): InterfaceAbility["link"] | undefined {
  if (state === "") return "up";
  return state === "?" ? "settling" : failures.find((failure) => state === `!${failure}`);
}

/** The kernel allows nearly every character in the name of an interface. */
function encodeName(name: string): string {
  return encodeURIComponent(name).replace(
    /[!'()*~]/g,
    (character) => `%${character.charCodeAt(0).toString(16)}`,
  );
}

function decodeName(text: string): string | undefined {
  try {
    return decodeURIComponent(text) || undefined;
  } catch {
    return undefined;
  }
}

/** Builds the conditions of a ServiceL2Status from the results of wire checks, and their texts. */
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import type { OwnedService } from "./assignments.ts";
import type { WireReason } from "./condition-reasons.ts";
import type { AddressAnswer, CheckResult, WhyUnknown } from "./check-result.ts";

/** One condition, without its time. */
export interface WireCondition {
  readonly type: "Announced" | "Seen" | "Reached" | "Conflict";
  readonly status: "True" | "False" | "Unknown";
  readonly reason: WireReason;
  readonly message: string;
}

const whyUnknown: Readonly<Record<WhyUnknown, readonly [reason: WireReason, text: string]>> = {
  alone: ["NoOtherSpeaker", "there is no other speaker to ask for it, and no node hears itself"],
  apart: [
    "NoSharedNetwork",
    "the speaker that asks gets no answer for the owner's own address: the two share no network, or the owner's interface in it has no address (see metallb doctor)",
  ],
  silent: [
    "OwnerSilent",
    "nobody answers where the owner node did for its own address, which it no longer does: it or the asker is cut " +
      "off, or something between them filters broadcasts or multicasts",
  ],
  unsent: [
    "RequestNotSent",
    "the speaker that checks it could not send its request; see that speaker's log and its node's interfaces",
  ],
  stranger: ["OwnerNotRecognised", "answers, but where the owner's own address is not answered"],
  elsewhere: [
    "OtherNetwork",
    "the owner answers in another network, which does not show that clients get an answer in",
  ],
};

/** The order of severity. With several addresses the worst result decides. */
const order = ["wrong", "two", "nobody", "unknown", "yes"] as const;
const words = {
  wrong: ["False", "AnotherAnswers"],
  two: ["False", "TwoAnswer"],
  nobody: ["False", "NobodyAnswers"],
  yes: ["True", "OwnerAnswers"],
} as const;

/**
 * The condition Announced. It gives the reason for the owner if MetalLB's order alone does not explain it. `whyNot` says why
 * the owner cannot answer for an address.
 */
export function announcedBy(
  { owner, standing, ips }: OwnedService,
  whyNot: (ip: IpAddress) => string | undefined = () => undefined,
): WireCondition {
  const unanswered = ips.flatMap((ip) => {
    const cause = whyNot(ip);
    return cause ? `node "${owner}" does not announce ${formatAddress(ip)}: ${cause}` : [];
  });
  if (unanswered.length > 0) {
    const message = unanswered.join("; ");
    return { type: "Announced", status: "False", reason: "FamilyNotAnswered", message };
  }
  const [reason, why] = standing ?? ["Announcing"];
  const message = `node "${owner}" announces it${why === undefined ? "" : ` ${why}`}`;
  return { type: "Announced", status: "True", reason, message };
}

/** The condition Seen if there is no speaker other than the owner, and no other machine answers. */
export function seenWithoutOthers({ ips, owner }: OwnedService): WireCondition | undefined {
  const alone: CheckResult = { seen: "unknown", why: "alone", answers: [], otherAnswers: [] };
  return seenOfService(
    owner,
    ips.map((ip) => [formatAddress(ip), alone]),
  );
}

/** The node with the MAC address; undefined: no known node. */
export type NodeWith = (mac: MacAddress) => string | undefined;

/** `results`: the known results for the Service's addresses. Undefined without any. */
export function seenOfService(
  owner: string,
  results: readonly (readonly [ip: string, result: CheckResult])[],
  nodeWith?: NodeWith,
): WireCondition | undefined {
  const [worst] = [...results].sort(
    ([, a], [, b]) => order.indexOf(a.seen) - order.indexOf(b.seen),
  );
  if (worst === undefined) return undefined;
  const { seen, why } = worst[1];
  const message = results.map(([ip, result]) => resultText(ip, owner, result, nodeWith)).join("; ");
  if (why === "outside")
    return { type: "Seen", status: "False", reason: "OwnerOutsideSubnet", message };
  if (seen !== "unknown") {
    const [status, reason] = words[seen];
    return { type: "Seen", status, reason, message };
  }
  return { type: "Seen", status: "Unknown", reason: whyUnknown[why ?? "alone"][0], message };
}

/** Describes the result for one address in a sentence. */
export function resultText(
  ip: string,
  owner: string,
  result: CheckResult,
  nodeWith: NodeWith = () => undefined,
): string {
  const { seen, why, subnet } = result;
  if (why === "outside")
    return `nobody answers for ${ip} in its subnet ${subnet}: node "${owner}" announces it, and has no address there`;
  if (why === "elsewhere") return `${ip}: ${whyUnknown[why][1]} ${subnet}`;
  const own = macsOf(result.answers);
  const others =
    macsOf(result.otherAnswers, nodeWith) || "others, each time with another MAC address,";
  switch (seen) {
    case "yes":
      return `${ip} is answered by ${own}${hasTwoOnOne(result.answers) ? `: ${twoInterfaces(owner)}` : ""}`;
    case "nobody":
      return `nobody answers for ${ip}, though node "${owner}" answers for its own address`;
    case "wrong":
      return `${others} answers for ${ip}, and node "${owner}" does not`;
    case "two":
      return `${own} of node "${owner}" answers for ${ip}, and so does ${others}`;
    default: {
      const text = whyUnknown[why ?? "alone"][1];
      return why === "stranger" ? `${own} ${text}: ${ip}` : `${ip}: ${text}`;
    }
  }
}

/** Whether answers on one interface came from two MAC addresses. */
function hasTwoOnOne(answers: readonly AddressAnswer[]): boolean {
  return answers.some(({ mac, on }) =>
    answers.some((answer) => answer.on === on && answer.mac !== mac),
  );
}

/**
 * The text for an owner that answers with two MAC addresses, also for its own address. For MetalLB speakers no more is
 * known.
 */
function twoInterfaces(owner: string): string {
  return `node "${owner}" has two interfaces in one network, or another machine answers for all (proxy ARP); ${oneInterface}`;
}

/** The fix for a node that answers with two interfaces. */
export const oneInterface =
  "name one of them in spec.interfaces of the L2Advertisement, or take the other one out of the network";

/** The MAC address, with its node if that is known. */
export function namedMac(mac: MacAddress, node: string | undefined): string {
  return node === undefined ? mac : `${mac} of node "${node}"`;
}

function macsOf(answers: readonly AddressAnswer[], nodeWith: NodeWith = () => undefined): string {
  const macs = [...new Set(answers.map(({ mac }) => mac))].sort();
  return macs.map((mac) => namedMac(mac, nodeWith(mac))).join(", ");
}

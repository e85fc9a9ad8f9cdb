/** Whether NetworkPolicies open a port to some clients, and not to the node that checks it (PORT-9). */
import {
  type LabelExpression,
  type LabelSelector,
  meetsExpression,
} from "../../model/kube/index.ts";
import { familyOfText, type IpAddress } from "../../protocols/ip/index.ts";
import { isInPrefixes } from "./service-ports.ts";

interface IngressRule {
  readonly from?: readonly {
    readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
  }[];
  readonly ports?: readonly {
    readonly protocol?: string;
    readonly port?: number | string;
    readonly endPort?: number;
  }[];
}

export interface NetworkPolicy {
  readonly metadata: { readonly name: string };
  readonly spec?: {
    readonly podSelector?: LabelSelector;
    readonly policyTypes?: readonly string[];
    readonly ingress?: readonly IngressRule[];
  };
}

export interface PodConnection {
  /** The selector of the Service. Its pods may have further labels. */
  readonly labels: Readonly<Record<string, string>>;
  readonly targetPort: number | string;
  readonly source: IpAddress;
}

/** Undefined: only the pods would tell, which a speaker may not read. */
type Match = boolean | undefined;

/** The name of such a policy. Undefined if the source is admitted, or no client is: a failed check is then a true fault. */
export function restrictingPolicy(
  policies: readonly NetworkPolicy[],
  { labels, targetPort, source }: PodConnection,
): string | undefined {
  const rules = policies.flatMap(({ metadata: { name }, spec = {} }) => {
    const { podSelector = {}, policyTypes = ["Ingress"], ingress = [] } = spec;
    const isSelected = policyTypes.includes("Ingress") && selects(podSelector, labels);
    return ingress.flatMap((rule) => {
      const applies = all([isSelected, hasPort(rule, targetPort)]);
      return applies === false ? [] : { name, rule, applies };
    });
  });
  if (rules.some(({ rule, applies }) => applies === true && admits(rule, source))) return undefined;
  const isForOthers = (rule: IngressRule): boolean =>
    !admits(rule, source) &&
    rule.from!.some(({ ipBlock }) => ipBlock && familyOfText(ipBlock.cidr) === source.family);
  return rules.find(({ rule }) => isForOthers(rule))?.name;
}

function all(matches: readonly Match[]): Match {
  if (matches.includes(false)) return false;
  return matches.includes(undefined) ? undefined : true;
}

function selects(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: PodConnection["labels"],
): Match {
  const equal = Object.entries(matchLabels).map(([key, value]): LabelExpression => ({
    key,
    operator: "In",
    values: [value],
  }));
  return all(
    [...equal, ...matchExpressions].map((expression) =>
      Object.hasOwn(labels, expression.key) ? meetsExpression(expression, labels) : undefined,
    ),
  );
}

function hasPort({ ports = [] }: IngressRule, target: number | string): Match {
  const matches = ports.map(({ protocol = "TCP", port = target, endPort = port }): Match => {
    if (protocol !== "TCP") return false;
    return typeof port === typeof target ? port <= target && target <= endPort : undefined;
  });
  if (ports.length === 0 || matches.includes(true)) return true;
  return matches.includes(undefined) ? undefined : false;
}

function admits({ from = [] }: IngressRule, source: IpAddress): boolean {
  const blocks = from.flatMap(({ ipBlock }) => ipBlock ?? []);
  return (
    from.length === 0 ||
    blocks.some(
      ({ cidr, except = [] }) => isInPrefixes([cidr], source) && !isInPrefixes(except, source),
    )
  );
}

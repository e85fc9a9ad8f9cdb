/** Converts the configuration of another load balancer, and checks by a plan that its Services keep their addresses (MIG-40..MIG-49). */
import { counted, firstFew, type JsonObject } from "../../../base/index.ts";
import { asksForDhcp } from "../../../ipam/assignment/index.ts";
import {
  findingText,
  isError,
  otherAnnotations,
  type OtherLoadBalancer,
  otherLoadBalancers,
  type OtherName,
} from "../../../model/config/index.ts";
import { migratedAnnotation } from "../../../model/features/index.ts";
import { type KubeObject, quoted, type Service } from "../../../model/kube/index.ts";
import { formatAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { lintObjects } from "../../../inspect/lint/index.ts";
import { otherProductOf, variableIn } from "../../../inspect/manifests/index.ts";
import {
  hasNodeAddresses,
  nodeAddresses,
  type ServicePlan,
  type ClusterView,
  planAddresses,
  type PlanOptions,
  planCluster,
  viewCluster,
} from "../../../inspect/plan/index.ts";
import { goYaml } from "../go-yaml.ts";
import { convertCilium } from "./cilium.ts";
import { Conversion, objectsOf, wordsAt } from "./conversion.ts";
import { entryOf } from "./entries.ts";
import { coverAddresses, reserveAddresses, separatePools } from "./fit-pools.ts";
import { type AddressedService, addressedService } from "./addressed-service.ts";
import { convertKubeVip, kubeVipServesServices } from "./kube-vip.ts";
import { convertOpenElb } from "./openelb.ts";
import { convertPureLb } from "./purelb.ts";

export type MigrationSource = OtherName | "servicelb";

const converters = {
  "kube-vip": convertKubeVip,
  cilium: convertCilium,
  purelb: convertPureLb,
  openelb: convertOpenElb,
};

export interface OtherOptions {
  readonly from: MigrationSource;
  readonly namespace: string;
  readonly bgpType: string | undefined;
  /** The entries of the pool that replaces ServiceLB. */
  readonly addresses: readonly string[];
}

export interface OtherMigration {
  readonly objects: readonly JsonObject[];
  readonly text: string;
  /** Why the objects cannot be applied. */
  readonly errors: readonly string[];
  /** What is not carried over, or carried over with a change. */
  readonly remarks: readonly string[];
  /** Services that would lose or change their address, or that nobody would announce though they share it. */
  readonly losses: readonly string[];
  /** What becomes of the other Services, and what was not checked. */
  readonly summary: readonly string[];
}

/** The load balancers whose configuration is among the objects, else those that Services are written for. */
export function findSources(all: readonly JsonObject[]): readonly MigrationSource[] {
  const byProduct = Map.groupBy(all, otherProductOf);
  const configured = otherLoadBalancers.filter(({ name }) =>
    name === "kube-vip" ? kubeVipServesServices(byProduct.get(name) ?? []) : byProduct.has(name),
  );
  if (configured.length > 0) return configured.map(({ name }) => name);
  const { services, ofNodes } = clusterOf(all, "");
  const addressed = otherLoadBalancers.filter((product) =>
    services.some((service) => isWrittenFor(service, product)),
  );
  if (addressed.length > 0) return addressed.map(({ name }) => name);
  return services.some((service) => hasNodeAddresses(service, ofNodes)) ? ["servicelb"] : [];
}

function isWrittenFor(
  { metadata: { annotations = {} }, spec }: Service,
  product: OtherLoadBalancer,
): boolean {
  const purposes = ["addresses", "pool", "sharing"] as const;
  return (
    product.classes.includes(spec.loadBalancerClass ?? "") ||
    purposes.some((purpose) => otherAnnotations(annotations, purpose, [product]).length > 0)
  );
}

function clusterOf(all: readonly JsonObject[], namespace: string) {
  const { view } = viewCluster(all as unknown as readonly KubeObject[], { namespace });
  const services = [...view.services.values()].filter(({ spec }) => spec.type === "LoadBalancer");
  const ofNodes = new Set([...nodeAddresses(view)].filter((text) => parseAddress(text)));
  return { services, ofNodes };
}

export function migrateOther(all: readonly JsonObject[], options: OtherOptions): OtherMigration {
  const { services, ofNodes } = clusterOf(all, options.namespace);
  const product = otherLoadBalancers.find(({ name }) => name === options.from);
  const conversion = new Conversion();
  for (const address of ofNodes) conversion.excluded.set(address, "the address of a node");
  if (product === undefined) {
    conversion.pools.push({
      name: "default",
      entries: options.addresses.map(entryOf),
      autoAssign: true,
    });
    conversion.add("L2Advertisement", "default", {});
  } else {
    const objects = all.filter((object) => otherProductOf(object) === product.name);
    converters[product.name]({ objects, services, nodeAddresses: ofNodes }, conversion);
  }
  separatePools(conversion);
  const classes = ["", ...(product?.classes ?? []), ...conversion.classes];
  const poolNames = new Set(conversion.pools.map(({ name }) => name));
  const own = services
    .filter(({ spec }) => classes.includes(spec.loadBalancerClass ?? ""))
    .filter((service) => !isOfOtherPool(service, poolNames))
    .map(addressedService)
    .filter((service) => isCarried(service, conversion));
  remarkOnFinalizers(own, conversion);
  const plan: Planner = (given, planner) =>
    planner(viewWith(conversion, given, { all, ...options }), {
      namespace: options.namespace,
      bgpType: options.bgpType,
    });
  const outcome =
    product === undefined
      ? replaceServiceLb(own, conversion, plan)
      : keepAddresses(own, conversion, { product, plan });
  return { ...written(conversion, options), ...outcome };
}

/** A MetalLB that runs already serves it from a pool that is not made here. */
function isOfOtherPool({ metadata }: Service, poolNames: ReadonlySet<string>): boolean {
  const pool = metadata.annotations?.["metallb.io/ip-allocated-from-pool"];
  return pool !== undefined && !pool.endsWith("-fixed") && !poolNames.has(pool);
}

/** Remarks on a Service that the old load balancer cannot have served as it is written. */
function isCarried({ view, asked, shown }: AddressedService, conversion: Conversion): boolean {
  if (view.annotations["kube-vip.io/ignore"] === "true") {
    const text =
      "kube-vip.io/ignore has no effect here: if another load balancer serves it, give it that one's loadBalancerClass";
    conversion.remark(view.key, text);
    return false;
  }
  const wrong = asked.find((text) => !parseAddress(text) && !variableIn(text));
  if (wrong === undefined) return true;
  conversion.remark(
    view.key,
    `it requests ${quoted(wrong)}, which is no IP address: correct its request`,
  );
  return shown.length > 0 || asked.some(parseAddress);
}

function remarkOnFinalizers(services: readonly AddressedService[], conversion: Conversion): void {
  const pattern =
    /^service\.kubernetes\.io\/load-balancer-cleanup$|\.kubesphere\.io\/|^svccontroller\./;
  const held = services.flatMap(({ service, view }) =>
    wordsAt(service as unknown as JsonObject, "metadata", "finalizers")
      .filter((name) => pattern.test(name))
      .map((name) => ({ name, key: view.key })),
  );
  for (const [name, group] of Map.groupBy(held, (entry) => entry.name))
    conversion.remark(
      firstFew(group.map(({ key }) => key)),
      `remove the finalizer ${name} once the old load balancer is gone, or deleting the Service hangs`,
    );
}

type Planner = <T>(
  services: readonly Service[],
  planner: (view: ClusterView, options: PlanOptions) => T,
) => T;
type Outcome = Pick<OtherMigration, "losses" | "summary">;

/** Without endpoints, so that a Service whose pods are down counts too. */
function viewWith(
  conversion: Conversion,
  services: readonly Service[],
  options: OtherOptions & { readonly all: readonly JsonObject[] },
): ClusterView {
  const { all, namespace } = options;
  const places = all.filter(({ kind }) => kind === "Node" || kind === "Namespace");
  const objects = [...objectsOf(conversion, namespace), ...places, ...services] as KubeObject[];
  return viewCluster(objects, { namespace }).view;
}

const created = ({ service: { status: _status, ...rest } }: AddressedService): Service => rest;

/** `open`: the address is a placeholder or a lease. `free`: it has none, and asks for none. */
function byKnowledge(services: readonly AddressedService[]) {
  const groups = Object.groupBy(services, ({ addresses, asked, shown }) => {
    if (asksForDhcp(asked) || (shown.length === 0 && asked.some(variableIn))) return "open";
    return addresses.length === 0 ? "free" : "known";
  });
  return { known: [], open: [], free: [], ...groups };
}

function keepAddresses(
  services: readonly AddressedService[],
  conversion: Conversion,
  { product, plan }: { readonly product: OtherLoadBalancer; readonly plan: Planner },
): Outcome {
  const isOpen = conversion.pools.some(({ entries }) => entries.some(variableIn));
  // An address may well be in a pool whose range is not known.
  if (!isOpen) coverAddresses(services, product, conversion);
  const reserved = reserveAddresses(services, product.name === "kube-vip", conversion);
  const setting = [product.name, ...[...conversion.classes].map((name) => `class=${name}`)].join(
    ",",
  );
  for (const pool of conversion.pools)
    pool.annotations = { ...pool.annotations, [migratedAnnotation]: setting };
  const { known, free } = byKnowledge(services);
  const planned = [...known, ...free];
  const now = plan(
    planned.map(({ service }) => service),
    planCluster,
  );
  if (isOpen || now.findings.some(isError))
    return {
      losses: [],
      summary: ["no Service was checked, as the files have no value for a placeholder"],
    };
  // Announcements take most of a plan's time, and are a loss only for a shared address.
  const addressed = plan(planned.map(created), planAddresses);
  const given = Object.values(addressed.services).flatMap(({ ips }) => ips);
  const isShared = new Set(given).size < given.length;
  const again = isShared ? plan(planned.map(created), planCluster) : addressed;
  const losses = known.flatMap(
    (it) => lossOf(it, now, "") ?? lossOf(it, again, " when it is created again") ?? [],
  );
  for (const { view } of known) {
    const { unannounced, addressFaults = [] } = now.services[view.key] ?? {};
    for (const { ip, isAnnounced, message } of addressFaults)
      if (!isAnnounced) conversion.remark(view.key, `no node would announce ${ip}: ${message}`);
    if (unannounced !== undefined)
      conversion.remark(view.key, `no node would announce it: ${unannounced}`);
  }
  return { losses, summary: summaryOf(services, { lost: losses.length, reserved }) };
}

function summaryOf(
  services: readonly AddressedService[],
  { lost, reserved }: { readonly lost: number; readonly reserved: number },
): readonly string[] {
  const { known, open, free } = byKnowledge(services);
  const named = (group: readonly AddressedService[]): string =>
    firstFew(group.map(({ view }) => view.key));
  const summary = [
    services.length === 0 &&
      "no Services were given: --against PATH|cluster shows what they would notice",
    known.length > 0 &&
      `${known.length - lost} of ${counted(known.length, "Service")} with a known address would keep it, also when created again${reserved > 0 ? ` (${reserved} by a reservation)` : ""}`,
    free.length > 0 &&
      `the address of ${named(free)} is not in the input. It is kept while the Service exists; --against cluster reserves it`,
    open.length > 0 &&
      `not checked, as the address is a placeholder or comes from DHCP: ${named(open)}`,
  ];
  return summary.filter((line) => line !== false);
}

function lossOf(
  { view, addresses }: AddressedService,
  plan: { readonly services: Readonly<Record<string, Partial<ServicePlan>>> },
  when: string,
): string | undefined {
  const { ips = [], pool, reason = "", unannounced = "" } = plan.services[view.key] ?? {};
  const had = addresses.map(formatAddress);
  if (pool === null && ips.length > 0)
    return `${view.key}: ${had.join(", ")} -> not announced: no pool can have this address`;
  if (had.every((ip) => ips.includes(ip)))
    return /share/i.test(unannounced) ? `${view.key}: ${unannounced}` : undefined;
  return `${view.key}: ${had.join(", ")} -> ${ips.join(", ") || "none"}${when}: ${reason}`;
}

/** The new addresses are reserved, so that DNS records can be prepared before the change. */
function replaceServiceLb(
  services: readonly AddressedService[],
  conversion: Conversion,
  plan: Planner,
): Outcome {
  const { services: planned } = plan(services.map(created), planAddresses);
  const moved = services.map((known) => {
    const { ips = [], reason = "" } = planned[known.view.key] ?? {};
    return { known, ips, reason };
  });
  const live = moved.filter(({ known }) => known.shown.length > 0);
  reserveAddresses(
    live.map(({ known, ips }) => ({
      ...known,
      shown: ips,
      addresses: ips.flatMap((ip) => parseAddress(ip) ?? []),
    })),
    false,
    conversion,
  );
  const { losses = [], summary = [] } = Object.groupBy(moved, ({ ips }) =>
    ips.length === 0 ? "losses" : "summary",
  );
  const from = ({ view, shown }: AddressedService): string =>
    `${view.key}: ${shown.join(", ") || "the nodes' addresses"}`;
  return {
    losses: losses.map(({ known, reason }) => `${from(known)} -> none: ${reason}`),
    summary: [
      serviceLbChange,
      ...summary.map(({ known, ips }) => `${from(known)} -> ${ips.join(", ")}`),
    ],
  };
}

export const serviceLbChange =
  "ServiceLB uses the nodes' own addresses, which no pool can have. Every Service gets a new address, and its ports close on the nodes: DNS records, port forwards and firewall rules must follow";

function written(conversion: Conversion, { from, namespace, bgpType }: OtherOptions) {
  const objects = objectsOf(conversion, namespace);
  const text = `# Converted from ${from} by metallb migrate.\n${objects.map(goYaml).join("---\n")}`;
  // As a file of a repository, in which placeholders are allowed.
  const { findings } = lintObjects(objects, { namespace, bgpType }, { isFound: true });
  const none = `the input has no address pool of ${from}: give its files too, or --from-cluster`;
  const errors = conversion.pools.length === 0 ? [none] : findings.filter(isError).map(findingText);
  const warnings = findings.filter((finding) => !isError(finding)).map(findingText);
  return { objects, text, errors, remarks: [...conversion.remarks, ...warnings] };
}

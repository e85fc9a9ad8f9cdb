/** Which addresses `metallb install` tests, and which it cannot (SETUP-11). */
import type { AddressPlan } from "../../../inspect/plan/index.ts";
import type { ClusterFacts } from "../../../inspect/doctor/index.ts";
import type { Config, Pool } from "../../../model/config/index.ts";
import { internalAddresses } from "../../../model/kube/index.ts";
import { type Family, parseAddress } from "../../../protocols/ip/index.ts";
import {
  programOf,
  proofServiceName,
  type ReleaseObject,
  type WorkloadObject,
} from "../release-objects.ts";

/** The controller's health endpoint, so no other image is needed, and no other machine answers alike. */
export const proofPort = 17472;

const poolAnnotation = "metallb.io/address-pool";

export interface AddressTest {
  /** It has no selector yet, so no node announces its address. */
  readonly service: ReleaseObject;
  /** Where the plan expects its address. */
  readonly pool: Pool;
  readonly family: Family;
  readonly isOfNextService?: true;
}

export interface ProofPlan {
  /** That of the next Service, then those of the pool that the flags ask for. */
  readonly tests: readonly AddressTest[];
  /** Each completes "not verified: ". */
  readonly untested: readonly string[];
  /** The configuration afterwards. */
  readonly config: Config | undefined;
}

export interface ProofSetting {
  readonly after: ClusterFacts;
  /** The cluster afterwards with one more Service, which comes after those that wait. */
  readonly outlookWith: (service: ReleaseObject) => AddressPlan;
  readonly controller: WorkloadObject;
  /** The pool of the flags. */
  readonly asked: string | undefined;
}

export function planProof(setting: ProofSetting): ProofPlan {
  const { config, view } = setting.after;
  if (!config?.pools.size) {
    const isFaulty = !config && (view.resources.pools.length > 0 || view.configMap);
    const why = isFaulty ? "the configuration has an error" : "there is no pool";
    return { tests: [], untested: [`that an address answers, as ${why}`], config };
  }
  const next = nextServiceTest(setting, config);
  const asked = config.pools.get(setting.asked ?? "");
  const families = new Set(asked?.prefixes.map(({ family }) => family));
  const ofAsked = [...families].map((family) => {
    const test = { service: serviceOf(setting, family, asked), pool: asked!, family };
    // The next Service may get its address elsewhere after all, if machines have those of this pool.
    const isExpected = typeof next !== "string" && next.pool === asked && next.family === family;
    return isExpected || poolFor(setting, test.service) ? test : noAddressIn(test.pool);
  });
  const all = [next, ...ofAsked];
  const untested = new Set(all.filter((test) => typeof test === "string"));
  return { tests: all.filter((test) => typeof test !== "string"), untested: [...untested], config };
}

function noAddressIn({ name }: Pool): string {
  return `the pool ${name}, which has no address to spare for a test`;
}

/** Of a Service in the namespace `default` that asks for nothing. */
function nextServiceTest(setting: ProofSetting, config: Config): AddressTest | string {
  const family = primaryFamily(setting.after);
  const service = serviceOf(setting, family);
  const pools = [...config.pools.values()];
  const hasRules = pools.some(({ serviceAllocation }) => serviceAllocation !== undefined);
  const usual = { ...service, metadata: { ...service.metadata, namespace: "default" } };
  const pool = config.pools.get(poolFor(setting, hasRules ? usual : service) ?? "");
  if (pool === undefined) {
    const isOffered = pools.some(
      ({ autoAssign, serviceAllocation, prefixes }) =>
        autoAssign && !serviceAllocation && prefixes.some((prefix) => prefix.family === family),
    );
    const why = isOffered
      ? "no pool has one to spare"
      : `no pool gives IPv${family} addresses to every Service`;
    return `an address for the next Service, as ${why}`;
  }
  const test = { service, pool, family, isOfNextService: true } as const;
  if (!hasRules || poolFor(setting, service) === pool.name) return test;
  const pinned = serviceOf(setting, family, pool);
  return poolFor(setting, pinned) ? { ...test, service: pinned } : noAddressIn(pool);
}

/** The family of a Service that names none. */
function primaryFamily({ view }: ClusterFacts): Family {
  const ofApi = parseAddress(view.services.get("default/kubernetes")?.spec.clusterIP ?? "");
  return (ofApi ?? [...view.nodes.values()].flatMap(internalAddresses)[0])?.family ?? 4;
}

/** Undefined if the Service would get no address. */
function poolFor({ after, outlookWith }: ProofSetting, service: ReleaseObject): string | undefined {
  const own = outlookWith(service).services[`${service.metadata.namespace}/${proofServiceName}`];
  if (own === undefined) return undefined;
  if (!own.dhcp) return own.pool ?? undefined;
  // A plan names no pool before the lease.
  const leasing = [...after.config!.pools.values()].find((pool) => pool.dhcp && pool.autoAssign);
  return service.metadata.annotations?.[poolAnnotation] ?? leasing?.name;
}

function serviceOf(
  { after, controller }: ProofSetting,
  family: Family,
  pool?: Pool,
): ReleaseObject {
  const { namespace, loadBalancerClass } = after;
  const { httpGet } = (programOf(controller) as HealthChecked).livenessProbe ?? {};
  const targetPort = httpGet?.path === "/healthz" ? httpGet.port : proofPort;
  return {
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: proofServiceName,
      namespace,
      ...(pool && { annotations: { [poolAnnotation]: pool.name } }),
    },
    spec: {
      type: "LoadBalancer",
      ...(loadBalancerClass && { loadBalancerClass }),
      ipFamilies: [`IPv${family}`],
      ports: [{ port: proofPort, targetPort }],
    },
  };
}

interface HealthChecked {
  readonly livenessProbe?: { readonly httpGet?: { path?: string; port: number | string } };
}

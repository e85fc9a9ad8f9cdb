/** Inputs for the command line: the objects of other load balancers in many shapes, and files of other programs. */
import { stringify } from "yaml";

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** Every second address, so that no two entries can be joined. */
const ip = (at: number, net = 50): string =>
  `10.${net + (at >> 15)}.${(at >> 7) & 255}.${(at & 127) * 2 + 1}`;

function object(head: string, metadata: object, rest: object): object {
  const [apiVersion, kind] = head.split(" ");
  return { apiVersion, kind, metadata, ...rest };
}

function service(at: number, annotations: object = {}, namespace = `team-${at % 50}`): object {
  const metadata = { name: `web-${at}`, namespace, annotations, labels: { app: `a${at}` } };
  return object("v1 Service", metadata, {
    spec: { type: "LoadBalancer", clusterIP: ip(at, 96), ports: [{ port: 80 }] },
    status: { loadBalancer: { ingress: [{ ip: ip(at) }] } },
  });
}

const services = (count: number): object[] => times(count, (at) => service(at));
const apart = (count: number): object[] => times(count, (at) => service(at, {}, `team-${at}`));

function kubeVip(data: readonly (readonly [string, string])[]): object[] {
  const env = ["svc_enable", "vip_arp"].map((name) => ({ name, value: "true" }));
  const containers = [{ name: "kube-vip", image: "kube-vip:v1.0.0", env }];
  const place = { name: "kubevip", namespace: "kube-system" };
  return [
    object("apps/v1 DaemonSet", place, { spec: { template: { spec: { containers } } } }),
    object("v1 ConfigMap", place, { data: Object.fromEntries(data) }),
  ];
}

const cilium = (kind: string, name: string, spec: object): object =>
  object(`cilium.io/v2 Cilium${kind}`, { name }, { spec });
const ciliumPool = (name: string, cidrs: readonly string[], more: object = {}): object =>
  cilium("LoadBalancerIPPool", name, { blocks: cidrs.map((cidr) => ({ cidr })), ...more });
const policy = cilium("L2AnnouncementPolicy", "all", { loadBalancerIPs: true });
const wide = "10.50.0.0/15";
const selecting = (at: number): object => ({ serviceSelector: { matchLabels: { app: `a${at}` } } });

function ciliumPeers(count: number): object[] {
  const peerConfigRef = { name: "all" };
  const peers = times(count, (at) => ({
    name: `r${at}`,
    peerAddress: ip(at, 2),
    peerASN: 64501,
    peerConfigRef,
  }));
  const families = [{ afi: "ipv4", safi: "unicast", advertisements: {} }];
  const entry = {
    advertisementType: "Service",
    service: { addresses: ["LoadBalancerIP"] },
    selector: {},
  };
  return [
    cilium("BGPClusterConfig", "all", { bgpInstances: [{ localASN: 64500, peers }] }),
    cilium("BGPPeerConfig", "all", { families }),
    cilium("BGPAdvertisement", "all", { advertisements: [entry] }),
  ];
}

/** For each shape, its objects with so many Services. The first word of its name is the load balancer. */
export const migrationShapes: Readonly<Record<string, (count: number) => object[]>> = {
  "kube-vip one pool": (count) => [...kubeVip([["cidr-global", wide]]), ...services(count)],
  "kube-vip fixed addresses": (count) => [
    ...kubeVip([]),
    ...times(count, (at) => service(at, { "kube-vip.io/loadbalancerIPs": ip(at) })),
  ],
  "kube-vip a pool for each namespace": (count) => [
    ...kubeVip([
      ["cidr-global", wide],
      ...times(count, (at) => [`cidr-team-${at}`, `${ip(at)}/32`] as const),
    ]),
    ...apart(count),
  ],
  "kube-vip one range for each namespace": (count) => [
    ...kubeVip(times(count, (at) => [`cidr-team-${at}`, wide] as const)),
    ...apart(count),
  ],
  "cilium a block each": (count) => [
    policy,
    ciliumPool(
      "all",
      times(count, (at) => `${ip(at)}/32`),
    ),
    ...services(count),
  ],
  "cilium a pool each, by selectors": (count) => [
    policy,
    ...times(count, (at) => ciliumPool(`p${at}`, [`${ip(at)}/32`], selecting(at))),
    ...services(count),
  ],
  "cilium a pool each of both families": (count) => [
    policy,
    ...times(count, (at) => ciliumPool(`p${at}`, [`${ip(at)}/32`])),
    ...times(count, (at) => ciliumPool(`six${at}`, [`fd00::${at + 1}/128`])),
    ...services(count),
  ],
  "cilium a policy each": (count) => [
    ciliumPool("all", [wide]),
    ...times(count, (at) =>
      cilium("L2AnnouncementPolicy", `p${at}`, { loadBalancerIPs: true, ...selecting(at) }),
    ),
    ...services(count),
  ],
  "cilium a peer for ten": (count) => [
    ciliumPool("all", [wide]),
    ...ciliumPeers(count / 10),
    ...services(count),
  ],
  "purelb a group each": (count) => [
    ...times(count, (at) =>
      object(
        "purelb.io/v1 ServiceGroup",
        { name: `g${at}` },
        { spec: { local: { v4pool: { pool: `${ip(at)}/32`, subnet: wide } } } },
      ),
    ),
    ...times(count, (at) => service(at, { "purelb.io/service-group": `g${at}` })),
  ],
  "openelb a pool each": (count) => [
    ...times(count, (at) =>
      object(
        "network.kubesphere.io/v1alpha2 Eip",
        { name: `e${at}` },
        { spec: { address: ip(at), protocol: "layer2", interface: "eth0" } },
      ),
    ),
    ...services(count),
  ],
  servicelb: services,
  "metallb a pool each": (count) => {
    const pools = times(count, (at) => ({
      name: `p${at}`,
      protocol: "layer2",
      addresses: [`${ip(at)}/32`],
    }));
    const data = { config: stringify({ "address-pools": pools }) };
    return [
      object("v1 ConfigMap", { name: "config", namespace: "metallb-system" }, { data }),
      ...services(count),
    ];
  },
};

/** Repeats a part until the text has the size. */
function filled(bytes: number, part: (at: number) => string, between = ""): string {
  return times(Math.ceil(bytes / (part(1000).length + between.length)), part).join(between);
}

const record = (id: number): string => JSON.stringify({ id, kind: "row", tags: [1, 2, 3] });
const panel = (id: number): string => JSON.stringify({ id, expr: "metallb_speaker_announced" });

function deployment(at: number): object {
  const env = times(20, (index) => ({ name: `SETTING_${index}`, value: `value-${index}` }));
  const containers = [{ name: "app", image: "app:1", env }];
  return object(
    "apps/v1 Deployment",
    { name: `app-${at}`, namespace: "apps" },
    { spec: { template: { spec: { containers } } } },
  );
}

const deploymentText = stringify(deployment(0));
const deploymentYaml = (at: number): string => deploymentText.replace("app-0", `app-${at}`);
const head = (apiVersion: string, kind: string): string =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata:\n  name: large\n`;

/** For each kind of foreign input, its files with about so many bytes in all. `own` goes into the middle of a list. */
export const foreignFiles: Readonly<
  Record<string, (bytes: number, own: object) => Record<string, string>>
> = {
  "JSON in one line": (bytes) => ({ "data.json": `[${filled(bytes, record, ",")}]` }),
  "JSON lines": (bytes) => ({ "log.json": filled(bytes, record, "\n") }),
  "a lock file": (bytes) => ({
    "pnpm-lock.yaml": `packages:\n${filled(bytes, (at) => `  kind-of@${at}:\n    engines: {node: '>=8'}\n`)}`,
  }),
  "small JSON files": (bytes) =>
    Object.fromEntries(
      times(bytes / 2000, (at) => [`f${at}.json`, `[${filled(2000, record, ",")}]`]),
    ),
  "small manifests": (bytes) =>
    Object.fromEntries(
      times(bytes / deploymentText.length, (at) => [`f${at}.yaml`, deploymentYaml(at)]),
    ),
  "rendered charts": (bytes) => ({ "all.yaml": filled(bytes, deploymentYaml, "---\n") }),
  "a dashboard in a ConfigMap": (bytes) => ({
    "dashboard.yaml": `${head("v1", "ConfigMap")}data:\n  a.json: |\n${filled(bytes, (at) => `    ${panel(at)},\n`)}`,
  }),
  "a CRD": (bytes) => ({
    "crd.yaml": `${head("apiextensions.k8s.io/v1", "CustomResourceDefinition")}spec:\n${filled(bytes, (at) => `  field${at}:\n    description: a Service of type LoadBalancer\n`)}`,
  }),
  "a List in JSON": (bytes, own) => {
    const half = filled(bytes / 2, (at) => JSON.stringify(deployment(at), null, 4), ",");
    return {
      "list.json": `{"apiVersion": "v1", "items": [${half},${JSON.stringify(own)},${half}], "kind": "List"}`,
    };
  },
  "a List in YAML": (bytes, own) => {
    const item = (text: string): string => `- ${text.trimEnd().replaceAll("\n", "\n  ")}\n`;
    const half = filled(bytes / 2, (at) => item(deploymentYaml(at)));
    return {
      "list.yaml": `apiVersion: v1\nitems:\n${half}${item(stringify(own))}${half}kind: List\n`,
    };
  },
};

/** How Services ask other load balancers for an address, a pool and sharing. */

export type OtherName = "kube-vip" | "cilium" | "purelb" | "openelb";

/** Of several annotations for one purpose, the first one that a Service has counts. */
export interface OtherLoadBalancer {
  readonly name: OtherName;
  readonly title: string;
  readonly addresses: readonly string[];
  readonly pool: readonly string[];
  readonly sharing: readonly string[];
  /** Its values of `spec.loadBalancerClass`. */
  readonly classes: readonly string[];
  /** Services that ask for the same address share it, without a key. */
  readonly sharesByAddress?: true;
  /** `spec.loadBalancerIP` counts in addition to the annotation. Otherwise the annotation replaces it. */
  readonly addsField?: true;
  /** Annotations for features that metallb-ts lacks or names differently, each with what to do. */
  readonly unsupported?: Readonly<Record<string, string>>;
}

export const otherLoadBalancers: readonly OtherLoadBalancer[] = [
  {
    name: "kube-vip",
    title: "kube-vip",
    addresses: ["kube-vip.io/loadbalancerIPs"],
    pool: [],
    sharing: [],
    classes: ["kube-vip.io/kube-vip-class"],
    sharesByAddress: true,
    unsupported: {
      "kube-vip.io/egress":
        'write metallb-ts/egress: "true", and metallb-ts/allow-egress: "true" on the pool',
      "kube-vip.io/egress-destination-ports": "write metallb-ts/egress-ports, with the same value",
      "kube-vip.io/egress-allowed-networks":
        "write metallb-ts/egress-destinations, with the same value",
      "kube-vip.io/egress-denied-networks":
        "write them into metallb-ts/egress-destinations, each after a !",
      "kube-vip.io/forwardUPNP": "forward the ports in your router",
      "kube-vip.io/serviceVLAN":
        "create the VLAN interface on the nodes, and name it in an L2Advertisement",
      "kube-vip.io/loadbalancerHostname": "write metallb-ts/dhcp-hostname",
    },
  },
  {
    name: "cilium",
    title: "Cilium",
    addresses: ["lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips"],
    pool: [],
    sharing: ["lbipam.cilium.io/sharing-key", "io.cilium/lb-ipam-sharing-key"],
    classes: ["io.cilium/l2-announcer", "io.cilium/bgp-control-plane"],
    addsField: true,
  },
  {
    name: "purelb",
    title: "PureLB",
    addresses: ["purelb.io/addresses"],
    pool: ["purelb.io/service-group"],
    sharing: ["purelb.io/allow-shared-ip"],
    classes: ["purelb.io/purelb", "purelb.io/purelbv2"],
    unsupported: { "purelb.io/multi-pool": "create one Service for each pool" },
  },
  {
    name: "openelb",
    title: "OpenELB",
    // Its former name was Porter.
    addresses: ["eip.openelb.kubesphere.io/v1alpha1", "eip.porter.kubesphere.io/v1alpha1"],
    pool: ["eip.openelb.kubesphere.io/v1alpha2", "eip.porter.kubesphere.io/v1alpha2"],
    sharing: [],
    classes: [],
    sharesByAddress: true,
  },
];

export interface OtherAnnotation {
  readonly key: string;
  readonly value: string;
  readonly of: OtherLoadBalancer;
}

/** The annotations that a Service has for one purpose, the one that counts first. Empty ones ask for nothing. */
export function otherAnnotations(
  annotations: Readonly<Record<string, string>>,
  purpose: "addresses" | "pool" | "sharing",
  among: readonly OtherLoadBalancer[] = otherLoadBalancers,
): readonly OtherAnnotation[] {
  return among.flatMap((of) =>
    of[purpose].flatMap((key) => (annotations[key] ? { key, value: annotations[key], of } : [])),
  );
}

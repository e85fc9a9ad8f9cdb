/** Every annotation and label that the programs read or write. `docs/reference.md` is written from this list. */

interface Meaning {
  /** The kinds of objects that have it. */
  readonly on: string;
  /** The allowed values. All texts here are Markdown. */
  readonly values: string;
  readonly effect: string;
  /** The page below docs/ that explains it. */
  readonly page: string;
}

export const egressPortsLabel = "metallb-ts/egress-ports-block";

/** Annotations that users write. */
export const userAnnotations = {
  "metallb.io/address-pool": {
    on: "Service",
    values: "the name of a pool",
    effect: "The Service gets an address of this pool or none.",
    page: "concepts/ipam.md#which-pool-which-address",
  },
  "metallb.io/loadBalancerIPs": {
    on: "Service",
    values: "an address, or one of each family with a comma between them",
    effect: "The Service gets these addresses or none. `::53` asks for the host part only.",
    page: "concepts/ipam.md#which-pool-which-address",
  },
  "metallb.io/allow-shared-ip": {
    on: "Service",
    values: "any text",
    effect: "Services with the same text may share an address.",
    page: "concepts/ipam.md#sharing-an-address",
  },
  "metallb.universe.tf/address-pool": {
    on: "Service",
    values: "as above",
    effect: "The deprecated name of the same. With a ConfigMap it is the only one.",
    page: "concepts/ipam.md#with-a-configmap",
  },
  "metallb.universe.tf/allow-shared-ip": {
    on: "Service",
    values: "as above",
    effect: "The deprecated name of the same. With a ConfigMap it is the only one.",
    page: "concepts/ipam.md#with-a-configmap",
  },
  "metallb.universe.tf/loadBalancerIPs": {
    on: "Service",
    values: "as above",
    effect: "The deprecated name of the same. With a ConfigMap it has no effect.",
    page: "concepts/ipam.md#with-a-configmap",
  },
  "metallb-ts/sharing": {
    on: "IPAddressPool",
    values: "`namespace`",
    effect: "Only Services of one namespace share an address of the pool.",
    page: "concepts/ipam.md#sharing-an-address",
  },
  "metallb-ts/migrated-from": {
    on: "IPAddressPool",
    values: "`kube-vip`, `cilium`, `purelb`, `openelb` or `class=NAME`, several with commas",
    effect: "The annotations and classes of that load balancer work on all Services.",
    page: "guides/other-load-balancers.md#the-setting",
  },
  "metallb-ts/reserved": {
    on: "IPAddressPool",
    values: "`ADDRESS=NAMESPACE/SERVICE`, several with commas",
    effect: "Keeps addresses for Services, also for some that do not exist yet.",
    page: "concepts/ipam.md#reserving-addresses",
  },
  "metallb-ts/addresses-per-namespace": {
    on: "IPAddressPool",
    values: "`2`, or `2, team-a=10`",
    effect: "Limits how many addresses of the pool a namespace may have.",
    page: "concepts/ipam.md#reserving-addresses",
  },
  "metallb-ts/probe": {
    on: "IPAddressPool",
    values: "`true`, `false`",
    effect: "A speaker checks on the network that an address is free before a Service gets it.",
    page: "concepts/probes.md",
  },
  "metallb-ts/dhcp": {
    on: "IPAddressPool",
    values: "`true`, `false`",
    effect: "Each Service of the pool gets its address from the DHCP server of the LAN.",
    page: "guides/dhcp.md",
  },
  "metallb-ts/dhcp-range": {
    on: "IPAddressPool",
    values: "prefixes or ranges, with commas",
    effect:
      "The addresses that such a pool accepts from the server. They replace `spec.addresses`.",
    page: "guides/dhcp.md",
  },
  "metallb-ts/dhcp-hostname": {
    on: "IPAddressPool, Service",
    values: "`NAME=NAMESPACE/SERVICE` with commas on a pool, a name on a Service, or empty",
    effect:
      "The host name of a DHCP lease. A pool sets the whole name, a Service its beginning. Empty: no name.",
    page: "guides/dhcp.md#host-names",
  },
  "metallb-ts/preempt": {
    on: "L2Advertisement, Service",
    values: "`true`, `false`",
    effect: "`false`: a node that returns does not take its addresses back.",
    page: "concepts/ownership.md",
  },
  "metallb-ts/balance": {
    on: "IPAddressPool, Service",
    values: "`true`, `false`",
    effect:
      "All nodes with a pod serve a Service with `externalTrafficPolicy: Local`. The Service's annotation overrides the pool's.",
    page: "concepts/balancing.md",
  },
  "metallb-ts/api-server": {
    on: "Service",
    values: "`true`, `false`",
    effect: "The endpoints of a Service in MetalLB's namespace are the API servers that are ready.",
    page: "guides/api-server.md",
  },
  "metallb-ts/allow-egress": {
    on: "IPAddressPool",
    values: "`true`, `false`",
    effect: "Services of the pool may use `metallb-ts/egress`.",
    page: "guides/egress.md",
  },
  "metallb-ts/egress": {
    on: "Service",
    values: "`true`, `false`",
    effect: "Connections that its pods open to the outside have the Service's address as source.",
    page: "guides/egress.md",
  },
  "metallb-ts/egress-ports": {
    on: "Service",
    values: "`tcp/25, udp/5060-5061, 443`",
    effect: "Limits egress to these destination ports.",
    page: "guides/egress.md",
  },
  "metallb-ts/egress-destinations": {
    on: "Service",
    values: "addresses and prefixes, with commas; `!` excepts one",
    effect: "Limits egress to these destinations.",
    page: "guides/egress.md",
  },
  "metallb-ts/port-check": {
    on: "Service",
    values: "`true`, `false`",
    effect: "`false`: no speaker connects to the ports of the Service to check them.",
    page: "concepts/ports.md",
  },
  "metallb-ts/node-failover": {
    on: "Pod, Namespace",
    values: "`true`, `false`",
    effect:
      "`false`: no speaker marks the pod as not ready when its node is dead. The pod's annotation overrides the namespace's.",
    page: "concepts/dead-nodes.md#opting-out",
  },
  "metallb-ts/spread": {
    on: "L2Advertisement, IPAddressPool",
    values: "`bounded`",
    effect: "The numbers of addresses that nodes announce differ by one at most.",
    page: "concepts/ownership.md",
  },
  "metallb-ts/subnet-aware": {
    on: "L2Advertisement, IPAddressPool",
    values: "`true`, `false`",
    effect: "Only nodes with an interface in the subnet of the address announce it.",
    page: "concepts/layer2.md#an-owner-whose-link-fails",
  },
  "metallb-ts/gateway": {
    on: "L2Advertisement, BGPAdvertisement",
    values: "an address, or one of each family with a comma between them",
    effect: "Answers leave by this router if their request came from its network.",
    page: "guides/second-network.md",
  },
  "metallb-ts/max-prefixes": {
    on: "BGPPeer",
    values: "a number",
    effect:
      "The router gets at most so many prefixes of each address family. The newest Services wait.",
    page: "guides/bgp-sessions.md#a-router-with-a-limit",
  },
  "metallb-ts/bgp-role": {
    on: "BGPPeer",
    values: "`customer`, `provider`, `peer`, `rs`, `rs-client`",
    effect: "What this node is to the router. One that expects something else refuses the session.",
    page: "guides/bgp-sessions.md#roles",
  },
  "metallb-ts/drain-on-cordon": {
    on: "BGPPeer",
    values: "`true`, `false`",
    effect: "`true`: while a node is cordoned, the router prefers other nodes.",
    page: "guides/bgp-sessions.md#maintenance-of-a-node",
  },
  "metallb-ts/ttl-security": {
    on: "BGPPeer",
    values: "`1` to `254`",
    effect: "Packets from the router that came over more hops are dropped.",
    page: "guides/bgp-sessions.md#protecting-a-session",
  },
  "metallb-ts/source": {
    on: "BGPPeer",
    values: "the name of an interface, or a subnet",
    effect: "Each node connects from its own address there.",
    page: "guides/bgp-sessions.md#from-which-address",
  },
  "metallb-ts/redundancy-group": {
    on: "BGPPeer",
    values: "a name",
    effect: "For `status` and `doctor`, one session is enough among the peers with this name.",
    page: "concepts/bgp-paths.md#one-router-of-several-is-enough",
  },
  "metallb-ts/as-path-prepend": {
    on: "BGPAdvertisement",
    values: "`0` to `10`",
    effect: "The node repeats its AS number so many more times. Routers prefer shorter paths.",
    page: "concepts/bgp-paths.md#preferred-and-standby",
  },
  "metallb-ts/med": {
    on: "BGPAdvertisement",
    values: "`0` to `4294967295`",
    effect: "The MULTI_EXIT_DISC of the routes. Routers prefer the lowest.",
    page: "concepts/bgp-paths.md#preferred-and-standby",
  },
  "metallb-ts/weight": {
    on: "BGPAdvertisement",
    values: "`endpoints`",
    effect: "Routers share the traffic of a `Local` Service by each node's ready endpoints.",
    page: "concepts/bgp-paths.md#weights-by-endpoints",
  },
} as const satisfies Readonly<Record<string, Meaning>>;

/** Annotations and labels that the programs write. */
export const programAnnotations = {
  "metallb.io/ip-allocated-from-pool": {
    on: "Service",
    values: "the name of a pool",
    effect: "The pool of its address.",
    page: "concepts/ipam.md",
  },
  "metallb-ts/last-addresses": {
    on: "Service",
    values: "addresses",
    effect: "What the Service had last. It gets them again where they are free.",
    page: "concepts/ipam.md#which-pool-which-address",
  },
  "metallb-ts/sharing-key": {
    on: "Service",
    values: "a sharing key",
    effect: "Tells the speakers that the Service shares by the rules of another load balancer.",
    page: "guides/other-load-balancers.md#the-setting",
  },
  "metallb-ts/controller-takeovers": {
    on: "Service",
    values: "a number",
    effect:
      "Counted up on a waiting Service after a controller has failed, so that a late write of that one is refused.",
    page: "getting-started/install.md#two-controllers",
  },
  "metallb-ts/DHCPLease": {
    on: "Service (condition)",
    values: "`True`, `False`",
    effect: "The DHCP lease of the Service with its end, or why it has none.",
    page: "guides/dhcp.md",
  },
  "metallb-ts/standby": {
    on: "Lease",
    values: "the identity of a controller",
    effect: "A second controller stands by, so the holder renews the Lease once a second.",
    page: "getting-started/install.md#two-controllers",
  },
  [egressPortsLabel]: {
    on: "Lease (label)",
    values: "`true`",
    effect: "The holder of the Lease has a block of the source ports for egress.",
    page: "guides/egress.md#source-ports",
  },
  "metallb-ts/address-move": {
    on: "Event",
    values: "JSON",
    effect: "The move that the event `AddressMoved` or `AddressesMoved` tells of, as data.",
    page: "guides/plan.md#why-it-moved",
  },
  "metallb-ts/addresses": {
    on: "Event",
    values: "a number",
    effect: "How many addresses an event `AddressesMoved` is about.",
    page: "guides/plan.md#why-it-moved",
  },
  "metallb-ts/services": {
    on: "Event",
    values: "`namespace/name`, with commas between",
    effect: "The first 500 Services of an event `AddressesMoved` that have no event of their own.",
    page: "guides/history.md",
  },
  "metallb-ts/evacuating": {
    on: "Node",
    values: "a time",
    effect:
      "`metallb evacuate` is about to exclude the node, and the speakers prepare to keep open connections.",
    page: "guides/maintenance.md#open-connections",
  },
  "metallb-ts/evacuated": {
    on: "Node",
    values: "a time",
    effect: "`metallb evacuate` has excluded the node, and `metallb restore` may end that.",
    page: "guides/maintenance.md",
  },
  "metallb-ts/was-excluded": {
    on: "Node",
    values: "`true`",
    effect:
      "The node had the exclude label before its evacuation, so `metallb restore` leaves the label.",
    page: "guides/maintenance.md",
  },
  "metallb-ts/pending-restart": {
    on: "ConfigMap",
    values: "`true`",
    effect: "`metallb prepare` changed kube-proxy's settings and has not restarted its pods yet.",
    page: "guides/kube-proxy.md#set-it",
  },
  "metallb-ts/installed-image": {
    on: "DaemonSet",
    values: "an image",
    effect: "`metallb install` has installed this image, so it is metallb-ts whatever its name.",
    page: "getting-started/upgrade.md#upgrade",
  },
  "metallb-ts/replacing": {
    on: "DaemonSet",
    values: "JSON",
    effect:
      "`metallb install` is replacing MetalLB's speakers, and restores this `updateStrategy` at the end.",
    page: "getting-started/upgrade.md#replace-metallb-or-roll-back",
  },
  "metallb-ts/former-labels": {
    on: "Namespace",
    values: "JSON",
    effect:
      "The namespace was there before `metallb install`, with these Pod Security labels. `metallb uninstall` restores them.",
    page: "getting-started/upgrade.md#uninstall",
  },
  "metallb-ts/control-plane-address": {
    on: "Pod",
    values: "addresses, with commas",
    effect: "The addresses that this static pod in `kube-system` holds. No Service gets them.",
    page: "guides/control-plane.md",
  },
  "metallb-ts/release": {
    on: "all six kinds of the configuration (label)",
    values: "the name of a Helm release",
    effect:
      "The object stands in the values of that release, which deletes it when it no longer does.",
    page: "getting-started/install.md#pools-in-the-values-of-the-chart",
  },
  "metallb-ts/outgoing": {
    on: "all six kinds of the configuration (label)",
    values: "`true`",
    effect:
      "The object is about to be replaced, so the webhooks leave it out. Users may set it too.",
    page: "concepts/webhooks.md",
  },
  "metallb.io/node": {
    on: "ServiceL2Status (label)",
    values: "the name of a node",
    effect: "The owner of the address.",
    page: "concepts/layer2.md#see-the-owner",
  },
  "metallb.io/service-name": {
    on: "ServiceL2Status (label)",
    values: "a name",
    effect: "The name of the Service.",
    page: "concepts/layer2.md#see-the-owner",
  },
  "metallb.io/service-namespace": {
    on: "ServiceL2Status (label)",
    values: "a namespace",
    effect: "The namespace of the Service.",
    page: "concepts/layer2.md#see-the-owner",
  },
  "metallb.io/component-type": {
    on: "ConfigurationState (label)",
    values: "`controller`, `speaker`",
    effect: "The program that the object is about.",
    page: "concepts/webhooks.md",
  },
  "metallb.io/node-name": {
    on: "ConfigurationState (label)",
    values: "the name of a node",
    effect: "The node of the speaker.",
    page: "concepts/webhooks.md",
  },
} as const satisfies Readonly<Record<string, Meaning>>;

export type UserAnnotation = keyof typeof userAnnotations;

/** A network of namespaces as a value: the script that builds it, and the check whether it is ready. Pure. */

/** The host that stands for the namespace in which the builder runs. */
export const ownHost = "self";

export interface HostPlan {
  /** Paths below /proc/sys/net, and their values. They are set before any interface is up. */
  readonly sysctls?: Readonly<Record<string, string | number>>;
  /** Further addresses of `lo`. */
  readonly loopback?: readonly string[];
  /** The words after `ip route add`. */
  readonly routes?: readonly string[];
}

export interface PlannedInterface {
  readonly host: string;
  readonly name: string;
  /** Each with its prefix length. */
  readonly addresses?: readonly string[];
  /** The bridge of the same host whose port it is. */
  readonly bridge?: string;
  readonly mac?: string | undefined;
  readonly mtu?: number;
  readonly index?: number | undefined;
  /** Without IPv6 the kernel sends nothing by itself. */
  readonly ipv6?: false;
}

/** A pair of veth interfaces. */
export type LinkPlan = readonly [PlannedInterface, PlannedInterface];

/** Each host that it names is created, unless it exists. So a plan can also extend a network. */
export interface NetworkPlan {
  readonly hosts?: Readonly<Record<string, HostPlan>>;
  readonly bridges?: readonly PlannedInterface[];
  readonly links?: readonly LinkPlan[];
}

/** An interface as `ip -json -details address show` prints it. */
export interface InterfaceState {
  readonly ifname: string;
  readonly operstate: string;
  readonly linkinfo?: { readonly info_slave_data?: { readonly state?: string } };
  readonly addr_info: readonly { local?: string; tentative?: boolean }[];
}

export function interfacesOf({ bridges = [], links = [] }: NetworkPlan): PlannedInterface[] {
  return [...bridges, ...links.flat()];
}

export function hostsOf(plan: NetworkPlan): string[] {
  const named = [...Object.keys(plan.hosts ?? {}), ...interfacesOf(plan).map(({ host }) => host)];
  return [...new Set(named)];
}

/** The shell command that runs lines of `ip` on a host. The name of a host's namespace is `prefix` and its own. */
export function ipBatch(
  prefix: string,
  host: string,
  lines: readonly string[],
  options = "",
): string {
  const place = host === ownHost ? "" : `-n ${prefix}${host}`;
  return [`ip ${place} ${options} -batch - <<'END'`, ...lines, "END"].join("\n");
}

/** Duplicate address detection would take up to two seconds, of which one is a random delay before it. */
const withoutDetection = {
  "ipv6/conf/default/dad_transmits": 0,
  "ipv6/conf/default/router_solicitation_delay": 0,
};

/** The script for `sh -e`. It starts a few programs for each host, however many interfaces there are. */
export function buildScript(plan: NetworkPlan, prefix = ""): string {
  const hosts = hostsOf(plan);
  const namespaces = hosts.filter((host) => host !== ownHost).map((host) => prefix + host);
  const links = (plan.links ?? []).map(fromOwnHost);
  const creation = (host: string): string[] => [
    ...(plan.bridges ?? []).filter((bridge) => bridge.host === host).map(bridgeLine),
    ...links.filter(([end]) => end.host === host).map((link) => linkLine(link, prefix)),
  ];
  const step = (linesOf: (host: string) => string[]): string[] =>
    hosts.flatMap((host) => (linesOf(host).length > 0 ? ipBatch(prefix, host, linesOf(host)) : []));
  return [
    ...namespaces.map((name) => `[ -e /run/netns/${name} ] || ip netns add ${name}`),
    ...hosts.flatMap((host) => sysctlCommand(prefix, host, withoutDetection)),
    ...step(creation),
    ...hosts.flatMap((host) => sysctlCommand(prefix, host, sysctlsOf(plan, host))),
    ...step((host) => configurationLines(plan, host)),
  ].join("\n");
}

function identity({ name, mac, mtu, index }: PlannedInterface): string {
  const given = Object.entries({ name, address: mac, mtu, index });
  return given.flatMap(([word, value]) => (value === undefined ? [] : [word, value])).join(" ");
}

function bridgeLine(bridge: PlannedInterface): string {
  return `link add ${identity(bridge)} type bridge forward_delay 0 mcast_snooping 0`;
}

/** The builder's own namespace has no name by which another could refer to it, so its links are created there. */
function fromOwnHost([end, other]: LinkPlan): LinkPlan {
  return end.host !== ownHost && other.host === ownHost ? [other, end] : [end, other];
}

function linkLine([end, other]: LinkPlan, prefix: string): string {
  const place = other.host === end.host ? "" : ` netns ${prefix}${other.host}`;
  return `link add ${identity(end)} type veth peer ${identity(other)}${place}`;
}

function sysctlsOf(plan: NetworkPlan, host: string): NonNullable<HostPlan["sysctls"]> {
  const silent = interfacesOf(plan).filter((nic) => nic.host === host && nic.ipv6 === false);
  return {
    ...Object.fromEntries(silent.map(({ name }) => [`ipv6/conf/${name}/disable_ipv6`, 1])),
    ...plan.hosts?.[host]?.sysctls,
  };
}

function sysctlCommand(prefix: string, host: string, sysctls: object): string[] {
  const writes = Object.entries(sysctls).map(([name, to]) => `echo ${to} > /proc/sys/net/${name}`);
  const enter = host === ownHost ? "" : `nsenter --net=/run/netns/${prefix}${host} `;
  return writes.length === 0 ? [] : [`${enter}sh -ec '${writes.join("; ")}'`];
}

function configurationLines(plan: NetworkPlan, host: string): string[] {
  const { loopback = [], routes = [] } = plan.hosts?.[host] ?? {};
  const lo: PlannedInterface = { host, name: "lo", addresses: loopback };
  return [
    ...[lo, ...interfacesOf(plan).filter((nic) => nic.host === host)].flatMap(
      ({ name, addresses = [], bridge }) => [
        ...addresses.map(
          (address) => `addr add ${address} dev ${name}${address.includes(":") ? " nodad" : ""}`,
        ),
        `link set dev ${name}${bridge === undefined ? "" : ` master ${bridge}`} up`,
      ],
    ),
    ...routes.map((route) => `route add ${route}`),
  ];
}

/** The interfaces that get a carrier: all but bridges without ports. */
export function connectedInterfaces(plan: NetworkPlan): PlannedInterface[] {
  const ends = (plan.links ?? []).flat();
  const bridges = (plan.bridges ?? []).filter(({ host, name }) =>
    ends.some((end) => end.host === host && end.bridge === name),
  );
  return [...bridges, ...ends];
}

/** What keeps an interface from carrying traffic; undefined if it is ready. */
export function whyNotReady(wanted: PlannedInterface, state: InterfaceState): string | undefined {
  // Until the kernel has noticed the carrier, which can take a second, it drops what is sent.
  if (state.operstate !== "UP") return `is ${state.operstate}`;
  const port = state.linkinfo?.info_slave_data?.state;
  if (port !== undefined && port !== "forwarding") return `is a ${port} port`;
  const tentative = state.addr_info.find((address) => address.tentative);
  if (tentative !== undefined) return `has the tentative address ${tentative.local}`;
  const hasLinkLocal = state.addr_info.some(({ local }) => local?.startsWith("fe80:"));
  return hasLinkLocal || wanted.ipv6 === false ? undefined : "has no link-local address";
}

/** Finds addresses of this node for BGP sessions. */
import type { LocalEnd } from "../../protocols/bgp/index.ts";
import type { PeerSource } from "../../model/config/index.ts";
import {
  type Family,
  formatAddress,
  formatPrefix,
  type IpAddress,
  isLinkLocal,
  parseAddress,
  prefixContains,
  isLoopback,
  isSameAddress,
} from "../../protocols/ip/index.ts";
import type { AddressLifetime, NetworkInterface } from "../../protocols/layer2/index.ts";

export type Interfaces = readonly NetworkInterface[];

interface NodeAddress {
  readonly name: string;
  readonly address: IpAddress;
}

/** Some nodes have hundreds of interfaces, and a reason is one line. */
const maxNamed = 3;
/** The lowest sum wins. An address without a subnet is often a virtual one, which moves between nodes. */
const ranks: Readonly<Record<AddressLifetime | "permanent" | "withoutSubnet", number>> = {
  permanent: 0,
  leased: 1,
  withoutSubnet: 2,
  temporary: 4,
  deprecated: 8,
  "deprecated-permanent": 8,
};

/** The speaker's end of a connection. `localAddress`: of its socket, with the interface if it is link-local. */
export function localEnd(localAddress: string, interfaces: Interfaces): LocalEnd | undefined {
  const [text = "", scope] = localAddress.split("%");
  const address = parseAddress(text);
  if (address === undefined) return undefined;
  const link =
    scope === undefined
      ? linkOf(address, interfaces)
      : interfaces.find(({ name }) => name === scope);
  const others = (link === undefined ? [] : addressesOn(link))
    .map((address) => address.address)
    .filter((ip) => !isSameAddress(ip, address) && !isLinkLocal(ip));
  return { address, others };
}

/** The interface that has the address. */
export function linkOf(address: IpAddress, interfaces: Interfaces): NetworkInterface | undefined {
  const text = formatAddress(address);
  return interfaces.find(({ addresses }) => addresses.includes(text));
}

/** The address to connect from, or why this node has none. */
export function chooseSource(
  source: PeerSource,
  family: Family,
  interfaces: Interfaces,
): IpAddress | string {
  const usable = usableOf(interfaces, family);
  const found = usable.find(({ name, address }) =>
    "interface" in source ? name === source.interface : prefixContains(source.subnet, address),
  );
  if (found !== undefined) return found.address;
  const where =
    "interface" in source ? `on ${source.interface}` : `in ${formatPrefix(source.subnet)}`;
  const known = namesOf(usable);
  return `this node has no IPv${family} address ${where}${known && `, but ${known}`}`;
}

/** Lists the other addresses by which a router may know this node; empty if there are none. */
export function otherAddresses(used: IpAddress, interfaces: Interfaces): string {
  if (isLinkLocal(used)) return "";
  return namesOf(
    usableOf(interfaces, used.family).filter(({ address }) => !isSameAddress(address, used)),
  );
}

/** The first address of each interface. */
function namesOf(addresses: readonly NodeAddress[]): string {
  const first = [...Map.groupBy(addresses, ({ name }) => name).values()].flatMap(
    ([address]) => address ?? [],
  );
  const named = first
    .slice(0, maxNamed)
    .map(({ name, address }) => `${formatAddress(address)} (${name})`);
  return [...named, ...(first.length > maxNamed ? ["others"] : [])].join(", ");
}

function usableOf(interfaces: Interfaces, family: Family): readonly NodeAddress[] {
  return interfaces
    .filter(({ isUp }) => isUp)
    .flatMap(addressesOn)
    .filter(({ address }) => address.family === family)
    .filter(({ address }) => !isLinkLocal(address) && !isLoopback(address));
}

/** The most lasting first. Equal ones keep their order, so a new address does not replace one that is in use (BGP-73). */
function addressesOn({ name, addresses, subnets, lifetimes }: NetworkInterface): NodeAddress[] {
  const prefixes = new Set(subnets);
  const rankOf = (text: string): number => {
    const isAlone = prefixes.has(`${text}/${text.includes(":") ? 128 : 32}`);
    return ranks[lifetimes?.[text] ?? "permanent"] + (isAlone ? ranks.withoutSubnet : 0);
  };
  return addresses
    .toSorted((address, other) => rankOf(address) - rankOf(other))
    .flatMap((text) => {
      const address = parseAddress(text);
      return address === undefined ? [] : [{ name, address }];
    });
}

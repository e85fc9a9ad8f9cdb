/** Describes the capabilities that a peer offers or refuses. */
import { type Capabilities, capabilityCodes, refusedFamily } from "./capabilities.ts";

export function capabilityWords(capabilities: Capabilities): string[] {
  const { families, asn, routeRefresh, extendedNextHop, gracefulRestart, role } = capabilities;
  return [
    ...families.map((family) => `IPv${family}`),
    ...(asn === undefined ? ["AS numbers of 2 bytes only"] : []),
    ...(routeRefresh === true ? ["route refresh"] : []),
    ...(extendedNextHop === true ? ["IPv4 with an IPv6 next hop"] : []),
    ...(gracefulRestart === undefined ? [] : [`graceful restart (${gracefulRestart.seconds} s)`]),
    ...(role === undefined ? [] : [`role ${role}`]),
  ];
}

const names: Readonly<Record<number, string>> = {
  [capabilityCodes.multiprotocol]: "another address family",
  [capabilityCodes.routeRefresh]: "route refresh",
  [capabilityCodes.extendedNextHop]: "IPv4 with an IPv6 next hop",
  [capabilityCodes.role]: "roles",
  [capabilityCodes.gracefulRestart]: "graceful restart",
  [capabilityCodes.fourOctetAsn]: "AS numbers of 4 bytes",
  [capabilityCodes.enhancedRefresh]: "enhanced route refresh",
};

export function capabilityName(code: number): string {
  if (code === refusedFamily(4)) return "IPv4";
  if (code === refusedFamily(6)) return "IPv6";
  return names[code] ?? `capability ${code}`;
}

/**
 * Warns if the kernel of this node answers for all Services. That happens with kube-proxy in IPVS mode without
 * `strictARP` (L2-190).
 */
import { type NetworkInterface, planInterfaces } from "./interface-plan.ts";

/** kube-proxy puts the addresses of all Services on this device. */
const ipvsDevice = "kube-ipvs0";

/**
 * The interfaces on which the kernel answers ARP for every Service. `arpIgnore` reads the setting of an interface or of
 * `all`, and the greater one counts. It returns undefined if the setting cannot be read.
 */
export function kernelAnswersOn(
  interfaces: readonly { readonly name: string }[],
  answering: readonly { readonly name: string }[],
  arpIgnore: (name: string) => number | undefined,
): readonly string[] {
  if (!interfaces.some(({ name }) => name === ipvsDevice)) return [];
  const ofAll = arpIgnore("all");
  return answering.flatMap(({ name }) => {
    const own = arpIgnore(name);
    const isLax = ofAll !== undefined && own !== undefined && Math.max(ofAll, own) < 1;
    return isLax ? name : [];
  });
}

/** The warning, or undefined if there is no problem (L2-198). */
export function strictArpAdvice(
  interfaces: readonly NetworkInterface[],
  arpIgnore: (name: string) => number | undefined,
): string | undefined {
  const lax = kernelAnswersOn(interfaces, planInterfaces(interfaces).arp, arpIgnore);
  if (lax.length === 0) return undefined;
  const names = lax.join(", ");
  return (
    `${ipvsDevice} exists and arp_ignore is 0 on ${names}: this node's kernel answers ARP for every service address, ` +
    "whichever node announces it; set ipvs.strictARP: true in ConfigMap kube-system/kube-proxy and restart kube-proxy's pods"
  );
}

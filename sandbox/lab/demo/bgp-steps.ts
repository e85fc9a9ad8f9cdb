/** The demo's second act: the tutorial's Service, announced over BGP to a router. */
import { nodesAsn, routerAsn, startRouter } from "../router.ts";
import { router, visitor } from "../topology.ts";
import type { DemoContext } from "./narrator.ts";

const bgpConfig = `cat <<EOF | kubectl apply -f -
apiVersion: v1
kind: ConfigMap
metadata:
  namespace: metallb-system
  name: config
data:
  config: |
    peers:
    - peer-address: ${router.address}
      peer-asn: ${routerAsn}
      my-asn: ${nodesAsn}
    address-pools:
    - name: default
      protocol: bgp
      addresses:
      - 192.168.1.240-192.168.1.249
EOF`;

export async function announceOverBgp(
  { narrator, lab }: DemoContext,
  address: string,
): Promise<void> {
  const program = await startRouter(lab);
  narrator.say(`The LAN gets a router with the address ${router.address}. It is ${program}.`);
  await narrator.type(bgpConfig);
  const { nodes } = lab.topology;
  const waysIn = (text: string) => nodes.filter(({ address: via }) => text.includes(`via ${via} `));
  // One has no power any more.
  const hasAll = (text: string): boolean => waysIn(text).length === nodes.length - 1;
  const show = `ip route show ${address}`;
  const what = "the router has a way by each node that has power";
  await narrator.until(`ip netns exec ${router.name} ${show}`, hasAll, what);
  const { stdout } = await narrator.type(show, router.name);
  const names = waysIn(stdout).map(({ name }) => name);
  narrator.check(hasAll(stdout), `the router spreads connections over ${names.join(" and ")}`);
}

export async function visitFromBehindRouter(
  { narrator }: DemoContext,
  address: string,
): Promise<void> {
  const isNoticed = (text: string): boolean => text.includes("NotReady");
  const what = "Kubernetes has noticed the node without power, and leaves its pods out";
  await narrator.until("kubectl get nodes", isNoticed, what);
  const page = await narrator.type(
    `curl -sS --max-time 1 --retry 20 http://${address}:3000/ | grep -iE '<title>|served by'`,
    visitor.name,
  );
  narrator.check(
    page.stdout.includes("<title>Grafana (stand-in)"),
    `${visitor.name}, who is in another network, gets the page by the same address`,
  );
}

/** The demo's second part: the tutorial's cluster moves to the recommended setup, and gets more Services. */
import { relative } from "node:path";
import type { Lab } from "../lab.ts";
import { home, tutorialFile } from "../own-files.ts";
import type { DemoContext } from "./narrator.ts";

export const grafanaAddress = "192.168.1.240";
const balancedAddress = "192.168.1.241";
const refused = "this kernel refuses rules that pass packets on, as some do without root";

/** A command that applies the objects. */
export function applying(objects: string): string {
  return `kubectl apply -f - <<EOF\n${objects}\nEOF`;
}

/** A Service of the pods in shop.yaml. */
export function shopService(name: string, annotation: string, policy = "Cluster"): string {
  return `apiVersion: v1
kind: Service
metadata: {name: ${name}, namespace: shop, annotations: {${annotation}}}
spec: {type: LoadBalancer, externalTrafficPolicy: ${policy}, selector: {app: web}, ports: [{port: 80}]}`;
}

export async function upgrade({ narrator, lab }: DemoContext): Promise<void> {
  narrator.say("The tutorial ends here. The rest is what metallb-ts offers today.");
  const manifest = "manifests/metallb-recommended.yaml";
  const isWhole = await canForward(lab);
  if (!isWhole) narrator.note(`${refused}, so kept connections and ping stay off`);
  const install = isWhole
    ? `kubectl apply -f ${manifest}`
    : `sed -E '/KEEP_CONNECTIONS|ANSWER_PING/{n;s/true/false/}' ${manifest} | kubectl apply -f -`;
  const apply = await narrator.type(`${install} 2>&1 | grep -E '^(deployment|daemonset)'`);
  narrator.check(
    apply.stdout.match(/ configured$/gm)?.length === 2,
    "the recommended setup replaces that of the tutorial",
  );
  narrator.note("the lab's API server has no admission policies, so those two are left out");
  narrator.say("Kubernetes has deprecated IPVS, so kube-proxy goes back to its default mode.");
  await narrator.succeed(
    "kubectl get configmap kube-proxy -n kube-system -o yaml | \\\n" +
      `sed 's/mode: "ipvs"/mode: ""/' | kubectl apply -f -`,
  );
  await narrator.succeed("metallb prepare kube-proxy --apply");
  for (const workload of ["daemonset/speaker", "deployment/controller"]) {
    await narrator.succeed(
      `kubectl rollout status ${workload} -n metallb-system --timeout=5m | tail -n 1`,
    );
  }
  await narrator.expect(
    "metallb migrate --from-cluster | kubectl apply -f -",
    (text) => text.includes("ipaddresspool") && text.includes("l2advertisement"),
    "the ConfigMap is converted",
  );
  await narrator.succeed("kubectl delete configmap config -n metallb-system");
  const pools = await narrator.type("kubectl get ipaddresspools -n metallb-system");
  narrator.check(pools.stdout.includes(grafanaAddress), "the pool is a custom resource now");
  const service = await narrator.type("kubectl get service grafana -n monitoring");
  narrator.check(service.stdout.includes(grafanaAddress), "Grafana has kept its address");
}

export async function balance({ narrator, lab }: DemoContext): Promise<void> {
  await narrator.succeed(`kubectl apply -f ${relative(home, tutorialFile("shop"))}`);
  const canBalance = await canForward(lab);
  const web = shopService("web", `metallb-ts/balance: "${canBalance}"`, "Local");
  const api = shopService("api", "metallb.io/loadBalancerIPs: 192.168.1.249");
  await narrator.succeed(applying(`${web}\n---\n${api}`));
  const { length } = lab.topology.nodes;
  await narrator.succeed("kubectl rollout status daemonset/web -n shop --timeout=5m | tail -n 1");
  const requests = `curl -s --fail-early --max-time 1 "http://${balancedAddress}/?[1-60]" | sort | uniq -c`;
  await narrator.expect(
    "kubectl get services -n shop",
    (text) => text.includes(balancedAddress) && !text.includes("<pending>"),
    "both Services have an address",
  );
  if (!canBalance) narrator.note(`${refused}, so only the owner's pod serves`);
  await narrator.expect(
    requests,
    (text) => text.match(/Served by pod/g)?.length === (canBalance ? length : 1),
    `one node owns ${balancedAddress}${canBalance ? `, and the pods of all ${length} nodes serve it` : ""}`,
    "client",
  );
}

/** Some kernels lack these statements of nftables, and some refuse them in a user namespace. */
async function canForward(lab: Lab): Promise<boolean> {
  const rules =
    "notrack; ip ttl set 9; meta mark set jhash ip saddr mod 3; dup to 192.0.2.1 device lo";
  const table = `table ip trial { chain trial { ${rules}; }; }`;
  return (await lab.exec("client", ["nft", "--check", table])).status === 0;
}

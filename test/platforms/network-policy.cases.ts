/** For pod networks that enforce NetworkPolicies, at least in IPv4. */
import assert from "node:assert/strict";
import { isIPv4 } from "node:net";
import { it } from "node:test";
import { webService } from "./application.ts";
import { patiently, type Site } from "./site.ts";

const policies = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: default-deny }
spec: { podSelector: {}, policyTypes: [Ingress] }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: only-the-client }
spec:
  podSelector: { matchLabels: { app: web } }
  ingress:
    - from: [{ ipBlock: { cidr: 192.168.1.50/32 } }, { ipBlock: { cidr: "fd00:1::50/128" } }]`;

export function networkPolicyCase(site: Site): void {
  const { cluster } = site;

  it("PORT-9, BAL-2: a policy that admits only the client holds for balancing, and causes no alarm", async (context) => {
    // The policy does break these two, whose pods see a node's address.
    const masqueraded = ["annotate", "service", "cluster", "dmz"];
    await cluster.kubectl(...masqueraded, "metallb-ts/port-check=false");
    context.after(async () => {
      await cluster.kubectl("delete", "networkpolicies", "--all");
      await cluster.kubectl("delete", "service/guarded", "--ignore-not-found");
      await site.served();
      await cluster.kubectl(...masqueraded, "metallb-ts/port-check-");
    });
    const before = await site.warnings();
    await cluster.apply(policies);
    const curl = ["curl", "-s", "--parallel", "--parallel-immediate", "--max-time", "2"];
    for (const { url } of site
      .targetsOf("local", "balanced")
      .filter(({ address }) => isIPv4(address))) {
      await patiently(async () => {
        const { stdout } = await cluster.lab.exec("firewall", [...curl, `${url}?[1-30]`]);
        assert.equal(stdout, "", "another host of the LAN is served");
      });
    }
    // A new Service is checked at once.
    await cluster.apply(webService("guarded", { externalTrafficPolicy: "Local" }));
    await site.balanced();
    await site.served(site.targetsOf("local"));
    await patiently(async () => {
      const events = await cluster.kubectl(
        "get",
        "events",
        "--field-selector=involvedObject.name=guarded",
      );
      assert.match(events, /PortRestricted|PortNotReached/);
    });
    assert.deepEqual(await site.warnings(), before);
    assert.match((await site.doctorFinds()).notes.join(), /default\/guarded.* closed to the nodes/);
  });
}

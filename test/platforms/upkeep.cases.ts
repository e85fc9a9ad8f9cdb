/** What an administrator or a network manager does to the nodes of a healthy control plane. */
import assert from "node:assert/strict";
import type { scenario } from "../support/scenario.ts";
import { guide, type JoinedCluster, servers, serversBut } from "./joined-cluster.ts";
import { patiently } from "./site.ts";

export function upkeepSteps(step: ReturnType<typeof scenario>, joined: JoinedCluster): void {
  const { cluster } = joined;

  step("CP-14: the owner's own address goes and returns, and stays its InternalIP", async (own) => {
    const owner = await joined.settled();
    const { address } = cluster.lab.topology.nodes.find(({ name }) => name === owner)!;
    const read = (path: string): Promise<string> =>
      cluster.kubectl("get", `node/${owner}`, `-o=jsonpath={.status.${path}}`);
    // As systemd-networkd does when the carrier is lost.
    const flap = `ip route save dev eth0 >/run/routes; ip address del ${address}/24 dev eth0; sleep 0.2
      ip address add ${address}/24 dev eth0; ip route restore </run/routes`;
    const { outageMs } = await joined.clientDuring(() => joined.on(owner, flap));
    own.diagnostic(
      `served again after ${outageMs} ms; owner ${owner}, then ${await joined.settled()}`,
    );
    // A kubelet that starts reports at once what it finds.
    const heartbeat = 'conditions[?(@.type=="Ready")].lastHeartbeatTime';
    const before = await read(heartbeat);
    await cluster.machine(owner).kill("kubelet");
    await cluster.machine(owner).start("kubelet");
    await patiently(async () => assert.notEqual(await read(heartbeat), before));
    assert.equal(await read('addresses[?(@.type=="InternalIP")].address'), address);
  });

  step("CP-22: no request fails in a move, nor when the former owner's server stops", async () => {
    const owner = await joined.settled();
    const watch = joined.watchNamespaces();
    await watch.line(Boolean);
    const { kept } = await joined.failsNoRequest(async () => {
      assert.equal(JSON.parse(await joined.on(owner, guide("Move it"))).keepsConnections, true);
      assert.notEqual(await joined.settled(), owner);
      await joined.stillSees(watch, "moved");
      await joined.on(owner, "mv manifests/kube-apiserver.yaml .");
      await patiently(() => joined.on(owner, "! pgrep -x kube-apiserver"));
      await watch.ended();
    });
    assert.equal(kept, 2);
    await joined.on(owner, "mv kube-apiserver.yaml manifests");
    assert.notEqual(await joined.settled(), owner);
  });

  step(
    "CP-9, CP-21: a key file of another user changes, nothing moves, and a rebooted node joins",
    async () => {
      for (const name of servers)
        await joined.on(name, "install -o 65534 -m 400 pki/sa.key address.key");
      await joined.replacePods("--key-file /etc/kubernetes/address.key");
      const owner = await joined.settled();
      const { members } = await joined.statusOf(owner);
      const changes = [
        "echo the key that is written in place >address.key",
        "echo the key that is renamed | install -o 65534 -m 400 /dev/stdin new.key; mv new.key address.key",
      ];
      const logged = `cat /var/log/pods/*metallb-control-plane*/holder/*.log | grep -c "the key has changed"`;
      await joined.failsNoRequest(async () => {
        for (const [index, change] of changes.entries())
          for (const name of servers) {
            await joined.on(name, change);
            await patiently(async () =>
              assert.equal(Number(await joined.on(name, logged)), index + 1),
            );
            assert.equal(await joined.settled(), owner);
          }
      });
      const terms = (all = members): unknown => all?.flatMap(({ term }) => term ?? []);
      assert.deepEqual(terms((await joined.statusOf(owner)).members), terms());
      const other = serversBut(owner)[0]!;
      await cluster.cutPower(other);
      await cluster.restorePower(other);
      await patiently(async () => assert.deepEqual((await joined.statusOf(other)).problems, []));
      assert.equal(await joined.settled(), owner);
    },
  );
}

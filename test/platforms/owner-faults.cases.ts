/** States in which the owner's real API server cannot serve a client that verifies certificates. Each step repairs what it breaks. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { scenario } from "../support/scenario.ts";
import { type JoinedCluster, serversBut } from "./joined-cluster.ts";
import { patiently } from "./site.ts";

const manifest = "manifests/kube-apiserver.yaml";
const withFlag = (flag: string): string => `/^    - kube-apiserver$/a\\    - ${flag}`;
/** A copy in the kubelet's directory would be a second pod. */
const editServer = (...scripts: string[]): string =>
  `cp ${manifest} server.kept
  sed ${scripts.map((script) => `-e '${script}'`).join(" ")} server.kept >server.new; mv server.new ${manifest}`;
const restoreServer = `mv server.kept ${manifest}`;

export function ownerFaultSteps(step: ReturnType<typeof scenario>, joined: JoinedCluster): void {
  /** Causes a fault, and prints how long new connections fail until another node has the address. */
  async function movesAway(
    own: TestContext,
    owner: string,
    cause: () => Promise<unknown>,
  ): Promise<void> {
    const { outageMs, failures } = await joined.clientDuring(async () => {
      await cause();
      await patiently(async () => {
        const now = await joined.statusOf(owner);
        assert.ok(serversBut(owner).includes(now.owner ?? ""), JSON.stringify(now));
      });
    });
    own.diagnostic(`served again after ${outageMs} ms; failures: ${JSON.stringify(failures)}`);
  }

  async function losesEtcd(own: TestContext, name: string): Promise<void> {
    await joined.moveTo(name);
    await movesAway(own, name, () => joined.on(name, "mv manifests/etcd.yaml ."));
    await joined.reports(name, /^server-unready: .*etcd/m);
    await joined.on(name, "mv etcd.yaml manifests");
    assert.notEqual(await joined.settled(), name);
  }

  step("CP-18: the address leaves a server whose certificate expires", async (own) => {
    const owner = await joined.settled();
    // The server reads the new file without a restart.
    const expire = `cd pki; cp apiserver.crt kept.crt
      openssl x509 -x509toreq -copy_extensions copy -in kept.crt -key apiserver.key -out new.csr
      openssl x509 -req -copy_extensions copy -in new.csr -CA ca.crt -CAkey ca.key -days 0 -out new.crt; mv new.crt apiserver.crt`;
    await movesAway(own, owner, () => joined.on(owner, expire));
    await joined.reports(owner, /^certificate: .* expired on /m);
    await joined.on(owner, "mv pki/kept.crt pki/apiserver.crt");
    await patiently(async () => assert.deepEqual((await joined.statusOf(owner)).problems, []));
  });

  step("CP-12: the address leaves a server that is unready most of the time", async (own) => {
    const owner = await joined.settled();
    const stall = `touch stalls; pid=$(pgrep -x etcd)
      while [ -e stalls ]; do kill -STOP $pid; sleep 4; kill -CONT $pid; sleep 0.6; done >/dev/null 2>&1 &`;
    await movesAway(own, owner, () => joined.on(owner, stall));
    await joined.on(owner, "rm stalls");
    assert.notEqual(await joined.settled(), owner);
  });

  step(
    "CP-18: the address leaves a server that listens only on its node's address",
    async (own) => {
      const owner = await joined.settled();
      const { nodes } = joined.cluster.lab.topology;
      const ipOf = (name: string): string => nodes.find((node) => node.name === name)!.address;
      const onOthers = (commands: (name: string) => string): Promise<unknown> =>
        Promise.all(serversBut(owner).map((name) => joined.on(name, commands(name))));
      // The restart alone would move the address. So the other servers seem to be down until it is over.
      const close = (
        name: string,
      ): string => `nft 'table ip closed { chain in { type filter hook input priority 0
      iif lo ip daddr ${ipOf(name)} tcp dport 6443 reject with tcp reset; }; }'`;
      const { failures } = await joined.clientDuring(async () => {
        await onOthers(close);
        for (const name of serversBut(owner)) await joined.reports(name, /^server-/m);
        await joined.on(owner, editServer(withFlag(`--bind-address=${ipOf(owner)}`)));
        await joined.reports(owner, /^address-not-served: .* listens only on /m);
        assert.equal((await joined.statusOf(owner)).owner, owner);
        await onOthers(() => "nft delete table ip closed");
        const openedMs = performance.now();
        await patiently(
          () => joined.cluster.kubectl("--request-timeout=1s", "get", "--raw=/readyz"),
          100,
        );
        own.diagnostic(`served again after ${Math.round(performance.now() - openedMs)} ms`);
      });
      assert.notDeepEqual(failures, {});
      assert.notEqual(await joined.settled(), owner);
      await joined.on(owner, restoreServer);
      await patiently(async () => assert.deepEqual((await joined.statusOf(owner)).problems, []));
      await joined.settled();
    },
  );

  let strict = "";
  step(
    "CP-18, CP-24: without anonymous access the pod asks for credentials, and sees a lost etcd late",
    async (own) => {
      strict = serversBut(await joined.settled())[0]!;
      // kubeadm's probes are anonymous.
      const probesByTcp = [
        "s/httpGet:/tcpSocket:/",
        "/^        \\(path: \\/\\(live\\|ready\\)z\\|scheme:\\)/d",
      ];
      await joined.on(strict, editServer(withFlag("--anonymous-auth=false"), ...probesByTcp));
      await joined.reports(strict, /^no-credentials: .*--client-cert/m);
      await joined.podIsReady(strict, false);
      await losesEtcd(own, strict);
    },
  );

  step(
    "CP-18: with the kubelet's certificate the address leaves that server when it loses etcd",
    async (own) => {
      await joined.replacePods("--client-cert /var/lib/kubelet/pki/kubelet-client-current.pem");
      await losesEtcd(own, strict);
      await joined.on(strict, restoreServer);
      await joined.reports(strict, /^server-/m);
      await joined.settled();
    },
  );
}

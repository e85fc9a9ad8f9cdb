/** Replaces metallb-ts by MetalLB's own programs and back, by `kubectl apply` of the other manifest. */
import assert from "node:assert/strict";
import { scenario } from "../support/scenario.ts";
import { eventually } from "../support/eventually.ts";
import { type ReferenceVersion, referenceManifest } from "../../tools/metallb-reference.ts";
import type { Install } from "./installs.ts";
import { losesNothing } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

interface Pod {
  readonly metadata: { readonly name: string };
  readonly status?: {
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly lastTransitionTime?: string;
    }[];
  };
}

interface Swap {
  version: ReferenceVersion;
  ownManifest: string;
  /** Both are configured in its way. */
  install: Install;
  /** Services as "NAMESPACE/NAME:PORT". */
  services: readonly string[];
}

export function swapCases(cluster: RealCluster, options: Swap): void {
  const { version, ownManifest, install, services } = options;
  /** The address of each Service, and the node that answers for it. */
  const places = (): Promise<string[]> =>
    Promise.all(
      services.map(async (service) => {
        const [namespace = "", name = "", port = ""] = service.split(/[/:]/);
        const address = await cluster.addressOf(name, namespace);
        return `http://${address}:${port}/ by ${await cluster.announcerOf(address)}`;
      }),
    );

  /** Kubernetes replaces pods at once if they were ready for less than the new `minReadySeconds`. */
  const settled = (): Promise<void> =>
    eventually(async () => {
      const { stdout } = await cluster.shell("kubectl get pods -n metallb-system -o json");
      const { items } = JSON.parse(stdout) as { items: Pod[] };
      for (const { metadata, status } of items) {
        const ready = status?.conditions?.find(({ type }) => type === "Ready");
        assert.equal(ready?.status, "True", metadata.name);
        const forMs = Date.now() - Date.parse(ready.lastTransitionTime ?? "");
        assert.ok(forMs > 12_000, `${metadata.name} has been ready for ${forMs} ms`);
      }
    });

  const swap = async (manifest: string): Promise<void> => {
    await settled();
    const before = await places();
    const urls = before.map((place) => place.split(" ")[0] ?? "");
    await losesNothing(cluster.lab, urls, async () => {
      const { stderr } = await cluster.shell(`kubectl apply -f ${manifest}`);
      // The kind of some old objects does not exist any more. Nothing else may fail.
      const errors = stderr.split("\n").filter((line) => /error/i.test(line));
      assert.deepEqual(
        errors.filter((line) => !line.includes("PodSecurityPolicy")),
        [],
      );
      await cluster.rolledOut();
      await eventually(async () => assert.deepEqual(await places(), before));
    });
  };

  /** With custom resources the change has to pass the webhook of the controller that runs now. */
  const growPoolTo = async (address: string): Promise<void> => {
    await install.setPool(cluster, `192.168.1.150-${address}`);
    await cluster.allocates(address);
  };

  const step = scenario("to MetalLB's programs and back");

  step(`INS-49: MetalLB ${version} takes over from ours, addresses and nodes stay`, () =>
    swap(referenceManifest(version)),
  );

  step(`INS-49: MetalLB ${version} takes a new pool after ours`, () => growPoolTo("192.168.1.151"));

  step(`INS-49: ours takes over from MetalLB ${version}, addresses and nodes stay`, () =>
    swap(ownManifest),
  );

  step(`INS-49: ours takes a changed pool after MetalLB ${version}`, () =>
    growPoolTo("192.168.1.152"),
  );
}

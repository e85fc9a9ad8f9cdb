/** Maintenance of a cluster, while a client connects all the time. Faults are in faults.ts. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { eventually } from "../support/eventually.ts";
import { losesNothing } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

async function announcerOf(cluster: RealCluster, service: string): Promise<string> {
  const node = await cluster.announcerOf(await cluster.addressOf(service));
  assert.ok(node, `nobody answers for ${service}`);
  return node;
}

export function disturbanceCases(cluster: RealCluster): void {
  const { lab } = cluster;
  const ns = ["-n", "metallb-system"];
  const urls = async (): Promise<string[]> => [
    `http://${await cluster.addressOf("web")}/`,
    `http://${await cluster.addressOf("web-local")}/`,
  ];
  const announcer = (): Promise<string> => announcerOf(cluster, "web");

  it("gives a Service its address that was made while the controller was deleted", async () => {
    await losesNothing(lab, await urls(), async () => {
      await cluster.kubectl(...ns, "delete", "pod", "-l", "component=controller", "--wait=false");
      await cluster.allocates();
    });
  });

  it("loses no connection when the announcing node is evacuated and restored", async () => {
    await losesNothing(lab, await urls(), () => evacuateAndRestore(cluster, announcer));
  });

  it("loses no connection when the announcing node is drained", async () => {
    const node = await announcer();
    await losesNothing(lab, await urls(), async () => {
      const flags = ["--ignore-daemonsets", "--delete-emptydir-data", "--timeout=60s"];
      await cluster.kubectl("drain", node, ...flags);
    });
    await cluster.kubectl("uncordon", node);
  });
}

/** `announcer` finds out on the wire which node answers for an address. */
export async function evacuateAndRestore(
  cluster: RealCluster,
  announcer: () => Promise<string | undefined>,
): Promise<void> {
  const node = (await announcer()) ?? "";
  const { stdout, stderr } = await cluster.shell(`bin/metallb.mjs evacuate ${node}`);
  assert.match(stdout, /may be switched off/, stderr);
  assert.notEqual(await announcer(), node);
  assert.match(await cluster.kubectl("describe", "node", node), /metallb-ts\/evacuated/);
  await cluster.shell(`bin/metallb.mjs restore ${node}`);
  await eventually(async () => assert.equal(await announcer(), node));
}

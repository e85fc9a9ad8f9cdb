import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { healthy, namespace, type World } from "../../../../test/support/doctor-world.ts";
import type { StatusResponse } from "../../../model/speaker-api/index.ts";
import { clusterFacts, examineSetup } from "../index.ts";

/** n2 owns 192.168.1.240. Its interfaces and those of n1 have these subnets. */
function findings(ofFirst: string[][], ofOwner: string[][], check: object = {}): string[] {
  const world: World = healthy();
  for (const [at, all] of [ofFirst, ofOwner, ofOwner].entries()) {
    const { network } = world.nodes[at];
    network.interfaces = all.map((subnets, index) => ({
      ...network.interfaces[1],
      name: `eth${index}`,
      subnets,
    }));
  }
  const checks = [{ ip: "192.168.1.240", owners: ["n2"], seen: "yes", ...check }];
  const statuses = [{ self: "n3", wire: { checks } }] as unknown as StatusResponse[];
  return examineSetup({
    cluster: clusterFacts({ ...world, namespace }),
    nodes: world.nodes,
    statuses,
  })
    .filter(({ code }) => code === "DOC-40")
    .map(({ severity, object, fix }) => `${severity} ${object}: ${fix}`);
}

describe("an owner outside of the subnet, with speakers that do not check that", () => {
  const [lan, other] = ["192.168.1.0/24", "10.0.0.0/24"];

  it("DOC-40: is found by the interfaces of the nodes", () => {
    assert.match(
      findings([[other], [lan]], [[other]]).join("\n"),
      /^warning Address 192.168.1.240 of default\/web: .* to n1 with nodeSelectors.* lan metallb-ts\/subnet-aware=true$/,
    );
  });

  it("DOC-40: is no finding if it may be on the link, or no node is in the subnet", () => {
    assert.deepEqual(findings([[other]], [[other]]), []);
    assert.deepEqual(findings([[other, lan]], [[other]]), []);
    assert.deepEqual(findings([[other], [lan]], [[other], ["fe80::/64"]]), []);
    assert.deepEqual(findings([[other], [lan]], [[other]], { subnet: lan }), []);
  });
});

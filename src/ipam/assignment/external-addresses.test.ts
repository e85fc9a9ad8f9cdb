import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { loadBalancer, pool, poolsByName } from "../../../test/support/pools-and-services.ts";
import { Reconciler } from "./reconciler.ts";
import type { ReconcilerEvent } from "./reconciler-messages.ts";

describe("spec.externalIPs", () => {
  it("IPAM-80: keeps an address from a waiting Service through a change of pools, until it is removed", () => {
    const machine = new Reconciler();
    const given = (event: ReconcilerEvent) =>
      machine
        .step(event, 0)
        .flatMap((command) =>
          command.kind === "writeStatus" ? command.service.status?.loadBalancer?.ingress : [],
        )
        .map((ingress) => ingress?.ip);
    const withPool = (prefix: string): ReconcilerEvent => {
      const config = {
        generation: "modern",
        pools: poolsByName(pool("lan", prefix)),
        peers: [],
      } as const;
      return { kind: "config", outcome: { kind: "accepted", config, warnings: [] } };
    };
    given(withPool("192.0.2.0/32"));
    given({ kind: "servicesListed" });
    const spec = { externalIPs: ["192.0.2.1", "192.0.2.0"], ports: [{ port: 80 }] };
    const gateway = { metadata: { name: "gateway", namespace: "shop" }, spec };
    given({ kind: "service", key: "shop/gateway", service: gateway });
    assert.deepEqual(
      given({ kind: "service", key: "shop/web", service: loadBalancer("shop/web") }),
      [],
    );
    assert.deepEqual(given(withPool("192.0.2.0/31")), []);
    assert.deepEqual(given({ kind: "service", key: "shop/gateway", service: undefined }), [
      "192.0.2.0",
    ]);
  });
});

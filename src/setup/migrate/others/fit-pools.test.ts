/** The work of fitting pools, counted by how often their entries are looked at. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { shownService } from "../../../../test/support/other-load-balancers.ts";
import { otherLoadBalancers } from "../../../model/config/index.ts";
import type { Service } from "../../../model/kube/index.ts";
import { addressedService } from "./addressed-service.ts";
import { Conversion } from "./conversion.ts";
import { coverAddresses, reserveAddresses, separatePools } from "./fit-pools.ts";

/** Each Service has the address of another namespace's pool, so each address moves. */
function looksFor(count: number): number {
  let looks = 0;
  const conversion = new Conversion();
  const services = Array.from({ length: count }, (_, at) => {
    let entries: readonly string[] = [`10.0.${at}.0/30`];
    conversion.pools.push({
      name: `p${at}`,
      autoAssign: true,
      namespaces: new Set(["a"]),
      get entries() {
        looks += 1;
        return entries;
      },
      set entries(value) {
        entries = value;
      },
    });
    return addressedService(shownService(`b/s${at}`, `10.0.${at}.1`) as unknown as Service);
  });
  separatePools(conversion);
  coverAddresses(services, otherLoadBalancers[0]!, conversion);
  assert.equal(reserveAddresses(services, true, conversion), count);
  assert.equal(conversion.pools.length, 2 * count);
  return looks;
}

it("MIG-50: looks at ten times the pools ten times as often", () => {
  assert.equal(looksFor(40), 10 * looksFor(4));
});

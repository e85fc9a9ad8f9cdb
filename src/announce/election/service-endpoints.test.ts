import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  apiServerSliceLabels,
  endpointsOfObject,
  endpointsOfSlices,
  serviceOfSlice,
  servingNodes,
  whyNoLocalEndpoints,
} from "./index.ts";

const ready = { isReady: true, canServe: true };
const down = { isReady: false, canServe: false };
const addresses = ["10.1.0.1"];
const metadata = { name: "web-1" };

describe("the endpoints of a Service", () => {
  it("K8S-5: a slice belongs to the Service that its label names", () => {
    const serviceOf = (name: string, place = {}) =>
      serviceOfSlice({
        addressType: "IPv4",
        metadata: { ...metadata, ...place, labels: { "kubernetes.io/service-name": name } },
      });
    assert.deepEqual(
      [serviceOf("web", { namespace: "shop" }), serviceOf("web"), serviceOf("")],
      ["shop/web", "/web", undefined],
    );
    assert.equal(serviceOfSlice({ addressType: "IPv4", metadata }), undefined);
  });

  it("L2-26: one is ready unless its slice says otherwise, and can serve while it terminates", () => {
    const endpoints = [
      { addresses, nodeName: "n1" },
      { addresses, conditions: { ready: false, serving: true } },
      { addresses, conditions: { ready: false } },
      { addresses, conditions: { serving: false } },
    ];
    assert.deepEqual(
      endpointsOfSlices([
        { metadata, addressType: "IPv4", endpoints },
        { metadata, addressType: "IPv4" },
      ]),
      [
        { nodeName: "n1", ...ready },
        { isReady: false, canServe: true },
        down,
        { ...ready, despite: "not-serving" },
      ],
    );
  });

  it("CP-3: those of IPv6 and those of the API servers are marked", () => {
    const slice = {
      metadata: { ...metadata, labels: apiServerSliceLabels("api") },
      addressType: "IPv6",
      endpoints: [{ addresses }],
    };
    assert.deepEqual(endpointsOfSlices([slice]), [{ ...ready, isIpv6: true, isApiServer: true }]);
  });

  it("L2-28: in an Endpoints object only those in addresses serve", () => {
    const subsets = [
      { addresses: [{ ip: "a", nodeName: "n1" }, { ip: "b" }] },
      { notReadyAddresses: [{ ip: "c", nodeName: "n2" }] },
    ];
    const endpoints = endpointsOfObject({ metadata, subsets });
    assert.deepEqual(endpoints, [{ nodeName: "n1", ...ready }, ready, { nodeName: "n2", ...down }]);
    assert.deepEqual([[...servingNodes(endpoints)], endpointsOfObject({ metadata })], [["n1"], []]);
  });

  it("the policy Local cannot work if none of those that serve names a node", () => {
    assert.equal(
      whyNoLocalEndpoints([ready, { nodeName: "n1", ...down }]),
      "externalTrafficPolicy is Local, and the endpoints name no node (nodeName); use the policy Cluster",
    );
    for (const endpoints of [[down], [ready, { nodeName: "n1", ...ready }]])
      assert.equal(whyNoLocalEndpoints(endpoints), undefined);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { runsController } from "./program-pods.ts";

function deployment(app: string, component: string, variable: string) {
  const labels = { "app.kubernetes.io/name": app, "app.kubernetes.io/component": component };
  const containers = [{ name: component, env: [{ name: variable }] }];
  return { metadata: { name: app, labels }, spec: { template: { spec: { containers } } } };
}

describe("the Deployment of a controller", () => {
  it("INS-71: is known by its name or its variables, and that of another program is not", () => {
    const all = [
      deployment("metallb", "controller", "OTHER"),
      deployment("lb", "controller", "METALLB_POD_NAME"),
      deployment("ingress-nginx", "controller", "POD_NAME"),
      deployment("metallb", "webhook-server", "METALLB_POD_NAME"),
    ];
    assert.deepEqual(all.map(runsController), [true, true, false, false]);
  });
});

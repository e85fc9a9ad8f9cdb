import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceL2Status } from "../../model/kube/index.ts";
import {
  KubeApiError,
  KubeClient,
  type ListOptions,
  type ResourceRef,
} from "../../platform/kube/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { ConditionWriter } from "./condition-writer.ts";

describe("condition writer with a list of several pages", () => {
  const conflict = { type: "Conflict", status: "True", reason: "", message: "" } as const;
  const named = (serviceName: string): ServiceL2Status => ({
    metadata: { name: serviceName },
    status: {
      node: "n1",
      serviceNamespace: "shop",
      serviceName,
      conditions: [{ ...conflict, lastTransitionTime: "2026-11-27T00:00:00Z" }],
    },
  });

  it("K8S-6: reads all pages again if the continue token has expired (410)", async () => {
    const asked: ListOptions[] = [];
    const takenBack = new Set<string>();
    let finish: () => void = () => undefined;
    const client = {
      list: async (_: unknown, options: ListOptions): Promise<never> => {
        asked.push(options);
        // The second request succeeds.
        if (options.continue !== undefined && asked.length === 2) {
          throw KubeApiError.refused("GET /x", 410, "the token expired");
        }
        const isFirst = options.limit !== undefined && options.continue === undefined;
        const items = (isFirst ? ["a"] : ["a", "b", "c"]).map(named);
        return { items, resourceVersion: "1", ...(isFirst && { continue: "token" }) } as never;
      },
      pages<T>(ref: ResourceRef) {
        return KubeClient.prototype.pages.call(this, ref) as AsyncGenerator<T[], void>;
      },
      patch: async (_: unknown, name: string, patch: object): Promise<never> => {
        takenBack.add(name);
        if (takenBack.size === 3) finish();
        return { ...named(name), ...patch } as never;
      },
    };
    const logger = { ...silentLogger, warn: () => assert.fail("it is no trouble") };
    const writer = new ConditionWriter({ client, logger, namespace: "metallb-system" });
    writer.readEarlier("n1");
    await new Promise<void>((resolve) => (finish = resolve));
    writer.stop();
    assert.deepEqual([...takenBack], ["a", "b", "c"]);
  });
});

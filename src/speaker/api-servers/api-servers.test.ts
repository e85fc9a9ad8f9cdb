import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  following,
  FollowingRig,
  get,
  key,
  ok,
  sliceKey,
  started,
  urlOf,
} from "../../../test/support/following-rig.ts";
import { apiRefusal } from "../../../test/support/rig-api.ts";
import { atEachAwait, failEachRequest, type Run } from "../../../test/support/interruptions.ts";
import { nearNames } from "../../../test/support/near-misses.ts";
import { throughTwoFaults } from "../../../test/support/two-faults.ts";
import { apiServerSliceLabels } from "../../announce/election/index.ts";
import type { EndpointSlice } from "../../model/kube/index.ts";
import type { ReadinessAnswer } from "../../platform/kube/index.ts";

const create = "create endpointslices metallb-system";
const update = `update endpointslices ${sliceKey}`;
const remove = `delete endpointslices ${sliceKey}`;
const warning = "Warning ApiServersNotFollowed Service/api: ";

function ownSlice(namespace: string, ...ready: boolean[]): EndpointSlice {
  return {
    metadata: { namespace, name: "api-api-servers", labels: apiServerSliceLabels("api") },
    addressType: "IPv4",
    endpoints: ready.map((isReady, at) => ({
      addresses: [`10.0.0.${at + 1}`],
      conditions: { ready: isReady },
    })),
  };
}

describe("a Service that asks for the API servers", () => {
  it("CP-1: nothing runs without one", async (context) => {
    const rig = await new FollowingRig(context).begin();
    rig.setService("shop/web", []);
    rig.setService("shop/gone", undefined);
    rig.setPods("shop/web", ["n1"]);
    rig.setSlice("shop/web-v4", undefined);
    await rig.sync();
    assert.deepEqual([rig.clock.pending, rig.checked], [0, []]);
    assert.equal(rig.feature.reviseEndpoints?.("shop/web"), undefined);
  });

  it("CP-3: gets a slice once the cluster is known, and no request follows while nothing changes", async (context) => {
    const rig = await new FollowingRig(context).begin();
    rig.annotate("true");
    assert.deepEqual([await rig.rounds(2), rig.checked], [[], []]);
    await rig.sync();
    assert.deepEqual(
      [await rig.rounds(12), rig.readiness],
      [
        [get, create],
        [true, true],
      ],
    );
    assert.equal(rig.stored?.metadata.ownerReferences?.[0]?.uid, "uid-api");
    const ready = { level: "info", op: "checkApiServer", msg: "the API server is ready" };
    assert.deepEqual(
      rig.lines,
      [1, 2].map((at) => ({ ...ready, address: `10.0.0.${at}` })),
    );
    assert.deepEqual([rig.checked.length, rig.sent, rig.notes, rig.api.closed], [26, [], [], []]);
    await rig.assertCloses();
    assert.deepEqual(rig.api.closed, [urlOf(1), urlOf(2)]);
  });

  it("CP-2: asks each server at its own address, under the name in its certificate", async (context) => {
    const asked: object[] = [];
    await started(context, (rig) => {
      rig.setServers("fd00::1");
      rig.api.askReadiness = async ({ connection }, timeoutMs) => {
        asked.push({ ...connection, timeoutMs });
        return ok;
      };
    });
    const origin = "the endpoints of the Service default/kubernetes";
    const tls = { tlsServerName: "kubernetes.default.svc", usesHttp2: false };
    assert.deepEqual(asked, [
      { server: "https://[fd00::1]:6443", origin, ...tls, timeoutMs: 1000 },
    ]);
  });

  it("CP-2: a server leaves after two rounds, which is written through one that is ready", async (context) => {
    const rig = await following(context);
    rig.stored = { ...rig.stored!, metadata: { ...rig.stored!.metadata, resourceVersion: "5" } };
    rig.unready = [1];
    assert.deepEqual(await rig.rounds(1), []);
    await rig.clock.pass(500);
    assert.deepEqual(
      rig.api.requests.map(({ server }) => server),
      [urlOf(2), urlOf(2)],
    );
    assert.deepEqual(
      [rig.api.takeLines(), rig.readiness],
      [
        [get, update],
        [false, true],
      ],
    );
    assert.equal(rig.stored.metadata.resourceVersion, "5");
    const about = {
      op: "checkApiServer",
      address: "10.0.0.1",
      cause: "refused",
      error: `${urlOf(1)} is down`,
    };
    assert.deepEqual(rig.lines, [{ level: "warn", ...about, msg: "the API server is not ready" }]);
  });

  it("CP-2: a speaker that starts goes on from the slice", async (context) => {
    const rig = await started(context, (early) =>
      early.setSlice(sliceKey, ownSlice("metallb-system", true, false)),
    );
    assert.deepEqual([rig.readiness, rig.lines], [[true, false], []]);
  });

  it("CP-1: follows the list of servers, and the addresses of Nodes", async (context) => {
    const rig = await following(context);
    rig.setServers("10.0.0.1", "10.0.0.3");
    await rig.rounds(1);
    const nodes = () => rig.stored?.endpoints?.map(({ nodeName }) => nodeName);
    assert.deepEqual([nodes(), rig.api.closed], [["n1", "n3"], [urlOf(2)]]);
    rig.setNode("n3", undefined);
    await rig.rounds(1);
    assert.deepEqual([nodes(), rig.api.closed], [["n1", undefined], [urlOf(2)]]);
  });

  it("CP-5: elections leave out a server that this speaker finds not ready", async (context) => {
    const rig = await following(context);
    rig.unready = [2];
    await rig.rounds(2);
    const server = { isReady: true, canServe: true, isApiServer: true };
    const [first, second] = ["n1", "n2"].map((nodeName) => ({ ...server, nodeName }));
    assert.deepEqual(rig.sent.at(-1), { kind: "endpoints", key, endpoints: [first, second] });
    assert.deepEqual(rig.feature.reviseEndpoints?.(key), [
      first,
      { ...second, isReady: false, canServe: false, leftOut: "refused" },
    ]);
    rig.setSlice(sliceKey, ownSlice("metallb-system", false, true));
    assert.equal(rig.feature.reviseEndpoints?.(key), undefined);
    const labels = { "kubernetes.io/service-name": "api" };
    const metadata = { namespace: "metallb-system", name: "other", labels };
    rig.setSlice("metallb-system/other", { ...ownSlice("", false, true), metadata });
    assert.equal(rig.feature.reviseEndpoints?.(key)?.[3]?.canServe, true);
    assert.equal(rig.feature.reviseEndpoints?.("default/kubernetes"), undefined);
  });

  it("does nothing with a round that ends after the stop", async (context) => {
    const answer = Promise.withResolvers<ReadinessAnswer>();
    const rig = await started(context, ({ api }) => (api.askReadiness = () => answer.promise));
    await rig.close();
    answer.resolve(ok);
    assert.deepEqual([await rig.rounds(1), rig.clock.pending], [[], 0]);
  });

  it("does not begin after the stop", async (context) => {
    const rig = await new FollowingRig(context).begin();
    rig.tell({ kind: "synced" });
    rig.annotate("true");
    await rig.close();
    assert.deepEqual([await rig.rounds(1), rig.checked], [[], []]);
  });
});

describe("the writer of the slice", () => {
  it("CP-3: is the first speaker beside a server that is not absent", async (context) => {
    const rig = await started(context, (early) => {
      early.setNode("n0", ["10.0.0.2"]);
      early.setNode("n2", undefined);
      early.setMembers(["n0", "n1"]);
    });
    assert.deepEqual([await rig.rounds(0), rig.checked], [[], [urlOf(1), urlOf(2)]]);
    const absent = async (...nodes: string[]): Promise<string[]> => {
      rig.ring.events.emit("absent", new Map(nodes.map((node) => [node, {}])));
      return rig.rounds(1);
    };
    assert.deepEqual(
      [await absent("n0"), await absent(), await absent("n0")],
      [[get, create], [], [get]],
    );
  });

  it("CP-2: a speaker without a server checks only as the writer", async (context) => {
    const rig = await started(context, (early) => early.setServers("10.0.0.2"));
    assert.deepEqual([await rig.rounds(1), rig.checked], [[], []]);
    rig.setMembers(["n1", "n3"]);
    assert.deepEqual([await rig.rounds(1), rig.checked], [[get, create], [urlOf(2)]]);
  });

  it("CP-3: without gossip is the first ready node", async (context) => {
    const rig = await new FollowingRig(context, false).begin();
    rig.setServers("10.0.0.2");
    rig.annotate("true");
    await rig.sync();
    assert.deepEqual(await rig.rounds(0), []);
    rig.setNode("n2", ["10.0.0.2"], {
      status: { conditions: [{ type: "Ready", status: "False" }] },
    });
    assert.deepEqual(await rig.rounds(1), [get, create]);
  });

  it("CP-3: reads the slice again when it or the ring has changed", async (context) => {
    const rig = await following(context);
    rig.setPods("shop/web", ["n1"]);
    rig.annotate("true");
    assert.deepEqual(await rig.rounds(1), []);
    rig.showSlice();
    assert.deepEqual(await rig.rounds(1), [get]);
    rig.setMembers(["n1"]);
    assert.deepEqual(await rig.rounds(1), [get]);
  });

  for (const status of [0, 409, 429, 503]) {
    it(`tries again in the next round after the status ${status}`, async (context) => {
      const rig = await started(context, (early) => (early.refusal = apiRefusal(status)));
      assert.deepEqual([await rig.rounds(1), rig.notes], [[get, get], []]);
    });
  }

  for (const [status, said, message] of [
    [
      403,
      "cannot get",
      "speakers may not write its EndpointSlice: kubectl apply -f manifests/api-server-address.yaml, or set the chart's value speaker.apiServerAddress: true",
    ],
    [403, "by a policy", "its EndpointSlice was refused: by a policy"],
    [422, "cannot be", "its EndpointSlice was refused: cannot be"],
  ] as const) {
    it(`reports the refusal "${status} ${said}" once, and tries every 5 s`, async (context) => {
      const rig = await started(context, (early) => (early.refusal = apiRefusal(status, said)));
      assert.deepEqual(
        [await rig.rounds(9), await rig.rounds(1), await rig.rounds(9)],
        [[get], [get], []],
      );
      assert.deepEqual(rig.takeEvents(), [warning + message]);
      assert.deepEqual(rig.lines.at(-1), {
        level: "warn",
        op: "followApiServers",
        service: key,
        msg: message,
      });
      rig.refusal = undefined;
      await rig.rounds(2);
      rig.refusal = apiRefusal(status, said);
      rig.unready = [1];
      await rig.rounds(3);
      assert.deepEqual(rig.takeEvents(), [warning + message]);
    });
  }

  it("CP-2: keeps the endpoints while no server is ready, and says so after ten rounds", async (context) => {
    const rig = await following(context);
    rig.unready = [1, 2];
    assert.deepEqual([await rig.rounds(9), rig.notes], [[], []]);
    await rig.rounds(1);
    assert.deepEqual(rig.takeEvents(), [
      `${warning}no API server tells node n1 that it is ready, so the endpoints stay as they are: ${urlOf(1)} is down`,
    ]);
    rig.unready = [1];
    await rig.rounds(12);
    assert.deepEqual(rig.notes, []);
  });

  it("says that no server is listed, to a recreated Service too", async (context) => {
    const rig = await started(context, (early) => early.setServers());
    rig.setService(key, [], { annotations: { "metallb-ts/api-server": "true" }, uid: "new" });
    assert.deepEqual(await rig.rounds(2), []);
    const event = `${warning}no EndpointSlice of default/kubernetes lists an API server, or speakers may not read it, as with the manifest for a ConfigMap`;
    assert.deepEqual(rig.takeEvents(), [event, event]);
  });
});

describe("a Service that does not get the API servers", () => {
  for (const value of ["false", undefined]) {
    it(`CP-3: loses its slice if the annotation is ${value}`, async (context) => {
      const rig = await following(context);
      rig.annotate(value);
      assert.deepEqual([await rig.rounds(2), rig.checked, rig.notes], [[get, remove], [], []]);
      rig.setMembers(["n1"]);
      assert.deepEqual(await rig.rounds(1), [get]);
      rig.showSlice();
      assert.deepEqual([await rig.rounds(1), rig.clock.pending], [[], value ? 1 : 0]);
      rig.annotate("true");
      assert.deepEqual(await rig.rounds(1), [get, create]);
    });
  }

  it("CP-1: keeps its slice after a mistyped value, but gets no new one", async (context) => {
    const rig = await following(context);
    rig.annotate("yes");
    rig.unready = [1];
    assert.deepEqual([await rig.rounds(2), rig.notes.length], [[get, update], 1]);
    rig.setSlice(sliceKey, undefined);
    assert.deepEqual(await rig.rounds(2), []);
  });

  it("CP-1: is told why, and a slice in another namespace is left alone", async (context) => {
    const rig = await new FollowingRig(context).begin();
    rig.annotate("true", {}, "shop/api");
    rig.setSlice("shop/api-api-servers", ownSlice("shop", true));
    await rig.sync();
    assert.deepEqual([await rig.rounds(1), rig.checked], [[], []]);
    assert.match(
      rig.takeEvents().join("\n"),
      /^Warning \S+ Service\/api: metallb-ts\/api-server: .*not in namespace.*: create it in namespace metallb-system$/,
    );
  });

  it("is left to the speakers of its class", async (context) => {
    const rig = await following(context);
    rig.annotate("true", { loadBalancerClass: "other" });
    assert.deepEqual([await rig.rounds(1), rig.checked, rig.notes], [[], [], []]);
    rig.annotate("true", { type: "ClusterIP", loadBalancerClass: "other" });
    assert.deepEqual(await rig.rounds(1), [get, remove]);
  });

  it("CP-3: loses a slice that was left while no speaker ran", async (context) => {
    const rig = await new FollowingRig(context).begin();
    rig.annotate(undefined);
    rig.stored = ownSlice("metallb-system", true);
    rig.showSlice();
    await rig.sync();
    assert.deepEqual(await rig.rounds(0), [get, remove]);
  });

  it("is forgotten after its deletion, and the connections are closed", async (context) => {
    const rig = await following(context);
    rig.setService(key, undefined);
    assert.deepEqual([await rig.rounds(1), rig.api.closed.length], [[], 2]);
    rig.setSlice(sliceKey, undefined);
    await rig.rounds(1);
    rig.setMembers(["n1"]);
    assert.equal(rig.clock.pending, 0);
  });
});

describe("a follower that is interrupted", () => {
  /** The slice is created, and updated when the second server fails. The watch shows none of it. */
  async function twoWrites(
    run: Run,
    event?: (rig: FollowingRig) => unknown,
  ): Promise<FollowingRig> {
    const rig = await new FollowingRig(run.context).begin();
    if (event) run.intercept(rig.api, "askReadiness");
    run.intercept(rig.api, "respond");
    run.failure = () => apiRefusal(503);
    run.interruptWith(() => event?.(rig));
    rig.annotate("true");
    await rig.sync();
    rig.unready = [2];
    await rig.rounds(2);
    await run.calm();
    await rig.rounds(3);
    return rig;
  }

  it("CP-3: writes the last state, whichever request fails", async (context) => {
    const result = await failEachRequest(context, async (run) => {
      const rig = await twoWrites(run);
      return [rig.readiness, rig.notes, await rig.rounds(11)];
    });
    assert.deepEqual(result, [[true, false], [], []]);
  });

  it("CP-1: follows a list of servers that changes during a check or a write", async (context) => {
    const nodes = await atEachAwait(context, async (run) => {
      const rig = await twoWrites(run, (own) =>
        own.setServers("10.0.0.1", "10.0.0.20", "10.0.0.3"),
      );
      return [rig.stored?.endpoints?.map(({ nodeName }) => nodeName), [...rig.api.closed]];
    });
    assert.deepEqual(nodes, [["n1", undefined, "n3"], [urlOf(2)]]);
  });

  it("leaves no timer and no connection if it stops during a check or a write", async (context) => {
    const left = await atEachAwait(context, async (run) => {
      const rig = await twoWrites(run, (own) =>
        Promise.resolve().then(() => own.feature.close?.()),
      );
      return [rig.clock.pending, [...rig.api.closed]];
    });
    assert.deepEqual(left, [0, [urlOf(1), urlOf(2)]]);
  });

  it("CP-3: drops a write whose read ends after that of a newer one", async (context) => {
    const rig = await following(context);
    const { respond } = rig.api;
    const slow = Promise.withResolvers<void>();
    rig.api.respond = (request) => {
      rig.api.respond = respond;
      return slow.promise.then(() => respond(request));
    };
    rig.unready = [2];
    await rig.rounds(2);
    rig.unready = [];
    await rig.rounds(21);
    slow.resolve();
    await rig.rounds(1);
    assert.deepEqual(rig.readiness, [true, true]);
  });

  it("CP-2: warns after ten rounds of each outage, whatever changes meanwhile", async (context) => {
    await throughTwoFaults<number>(
      context,
      async (own) => {
        const rig = await following(own);
        return {
          pass: (ms) => rig.clock.pass(ms),
          begin: () => (rig.unready = [1, 2]),
          end: () => [(rig.unready = []), rig.takeEvents()],
          change: (step) => [rig.setNode("n3", [`10.0.1.${step}`]), rig.showSlice()],
          observe: () => rig.notes.length,
        };
      },
      {
        stepMs: 250,
        phaseMs: 6000,
        during: [
          [0, 0],
          [5000, 1],
        ],
        after: [[0, 0]],
      },
    );
  });

  it("CP-3: writes the slice of each Service, although that of another is refused", async (context) => {
    const names = ["api", ...nearNames("api")];
    const created: string[] = [];
    const rig = await started(context, (early) => {
      for (const name of names) early.annotate("true", {}, `metallb-system/${name}`);
      early.api.respond = ({ body }) => {
        const name = (body as EndpointSlice | undefined)?.metadata.name;
        if (name === "api-api-servers") throw apiRefusal(422);
        if (name !== undefined) created.push(name);
      };
    });
    await rig.rounds(2);
    assert.deepEqual(
      created,
      names.slice(1).map((name) => `${name}-api-servers`),
    );
    assert.deepEqual(
      rig.notes.map(({ object }) => object.name),
      ["api"],
    );
  });
});

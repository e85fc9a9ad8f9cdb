import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { following, type FollowingRig, key, started } from "../../../test/support/following-rig.ts";
import { opinionOf } from "../../announce/api-servers/index.ts";
import { apiServerFeature } from "../../model/features/index.ts";

describe("the checks of the API servers", () => {
  const causes = (rig: FollowingRig): unknown =>
    JSON.parse(rig.stored!.metadata.annotations!["metallb-ts/left-out"]!);
  const status = (rig: FollowingRig) => ({ self: "n1", ...rig.feature.status?.() });

  for (const [cause, rounds, failure] of [
    ["token", 8, { status: 401, failed: [] }],
    ["etcd", 8, { status: 500, failed: ["etcd-readiness"] }],
    ["unready", 8, { status: 500, failed: ["informer-sync"] }],
    ["silent", 8, { status: 0, failed: [] }],
    ["stopping", 2, { status: 500, failed: ["etcd", "shutdown"] }],
    ["other-authority", 2, { status: 0, failed: [], code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" }],
  ] as const) {
    it(`CP-2, CP-3: leave a server out as "${cause}" after ${rounds} rounds`, async (context) => {
      const rig = await following(context);
      Object.assign(rig, { unready: [1], failure });
      assert.deepEqual(await rig.rounds(rounds - 1), []);
      await rig.rounds(1);
      assert.deepEqual(causes(rig), { "10.0.0.1": cause });
      assert.equal(status(rig).apiServers?.servers[0]?.leftOut, cause);
    });
  }

  it("CP-2: tell a dead node from a server that waits for etcd, by a handshake", async (context) => {
    const rig = await following(context);
    Object.assign(rig, { unready: [2], failure: { status: 0, failed: [] } });
    rig.handshake = (at) => (at === 2 ? { cause: "unreachable" } : {});
    await rig.rounds(2);
    assert.deepEqual(causes(rig), { "10.0.0.2": "unreachable" });
  });

  it("CP-2: notice a certificate that expires while the connection is kept, by few handshakes", async (context) => {
    const rig = await following(context);
    let count = 0;
    rig.handshake = () => (count++, {});
    await rig.rounds(20);
    assert.equal(count, 8);
    rig.handshake = (at) => (at === 1 ? { cause: "expired" } : {});
    await rig.rounds(12);
    assert.deepEqual(causes(rig), { "10.0.0.1": "expired" });
  });

  it("CP-2: want the Service's address in the certificate without SNI, once any server has it there", async (context) => {
    const rig = await following(context);
    rig.setService(key, ["192.0.2.9"], { annotations: { "metallb-ts/api-server": "true" } });
    const withAddress = async (...having: number[]): Promise<unknown> => {
      rig.handshake = (at, name) => {
        const has = name !== "" || having.includes(at);
        return { certificate: { checkIP: (ip) => (has && ip === "192.0.2.9" ? ip : undefined) } };
      };
      await rig.rounds(11);
      return causes(rig);
    };
    assert.deepEqual(
      [await withAddress(), await withAddress(1, 2), await withAddress(2)],
      [{}, {}, { "10.0.0.1": "lacks-address" }],
    );
    rig.unready = [2];
    await rig.rounds(2);
    assert.deepEqual(causes(rig), { "10.0.0.2": "refused" });
  });

  it("DOC-59: are blind if all servers refuse the token, and say so", async (context) => {
    const rig = await following(context);
    Object.assign(rig, { unready: [1, 2], failure: { status: 401, failed: [] } });
    assert.deepEqual(
      [await rig.rounds(9), apiServerFeature.problems.blind.find(status(rig))],
      [[], []],
    );
    await rig.rounds(1);
    const [finding] = apiServerFeature.problems.blind.find(status(rig));
    assert.match(`${finding?.message} ${finding?.fix}`, /blind.*token/);
    rig.unready = [];
    assert.deepEqual(
      [await rig.rounds(1), apiServerFeature.problems.blind.find(status(rig))],
      [[], []],
    );
  });

  it("CP-5: take the address from a node whose hanging watch knows only its own failed server", async (context) => {
    const rig = await started(context, (early) => early.setServers("10.0.0.1"));
    rig.showSlice();
    rig.unready = [1];
    const servers = [{ address: "10.0.0.2", isOwn: true, cause: undefined }];
    rig.ring.metaOf.set("n2", { api: opinionOf({ servers, isBlind: false, services: [] }) });
    await rig.rounds(10);
    assert.deepEqual(
      rig.feature.reviseEndpoints?.(key)?.map(({ canServe }) => canServe),
      [false],
    );
  });

  it("CP-5: count with those of the others, at once, unless a speaker goes by the slice", async (context) => {
    const rig = await following(context);
    const serving = () => rig.feature.reviseEndpoints?.(key)?.map(({ canServe }) => canServe);
    const servers = [
      { address: "10.0.0.1", isOwn: false, cause: undefined },
      { address: "10.0.0.2", isOwn: true, cause: "etcd" },
    ] as const;
    rig.ring.metaOf.set("n2", { api: opinionOf({ servers, isBlind: false, services: [] }) });
    rig.setMembers(["n1", "n2", "n3"]);
    await rig.clock.pass();
    assert.deepEqual([rig.sent.length, serving()], [1, [true, false]]);
    rig.setMembers(["n1", "n2"], { metallbSpeakers: new Set(["n3"]) });
    assert.deepEqual(serving(), [true, true]);
    await rig.rounds(10);
    assert.deepEqual([causes(rig), rig.ring.metaFields.length], [{ "10.0.0.2": "etcd" }, 2]);
  });
});

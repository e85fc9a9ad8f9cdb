import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { configOfSpeaker, healthy, own } from "../../../test/support/doctor-world.ts";
import { asNodeResponse } from "../../model/speaker-api/index.ts";
import { keyMark, nodeEndpoint } from "./node-endpoint.ts";

describe("the page /node", () => {
  const sources = {
    nodeName: "n1",
    bgpType: "native",
    peersDown: () => ["tor"],
    exclusion: undefined,
    secret: () => "of the ring",
  };

  it("is what metallb doctor reads, with and without gossip", async () => {
    const checkReach = () => Promise.resolve({ address: "192.0.2.1", port: 7946, speakers: [] });
    for (const given of [checkReach, undefined]) {
      const page = await nodeEndpoint({ ...sources, checkReach: given })();
      const read = asNodeResponse(JSON.parse(JSON.stringify(page)));
      assert.deepEqual([read?.self, read?.gossip?.port], ["n1", given && 7946]);
      assert.deepEqual(read?.peersDown, ["tor"]);
      assert.equal(JSON.stringify(page).includes(sources.secret()), false);
    }
    for (const other of [null, "text", { self: "n1" }, { ...sources, self: "n1", clockMs: 1 }]) {
      assert.equal(asNodeResponse(other), undefined);
    }
  });

  it("DOC-8: lists the features that the speaker cannot use at the time of the request", async () => {
    const missing = { feature: "the kernel's responder", problem: "EPERM", fix: "add BPF" };
    let features = [missing];
    const show = nodeEndpoint({ ...sources, checkReach: undefined, unavailable: () => features });
    assert.deepEqual((await show()).unavailable, [missing]);
    features = [];
    assert.deepEqual((await show()).unavailable, []);
    assert.equal(asNodeResponse({ ...(await show()), unavailable: "all" }), undefined);
  });

  it("has the pools, and the peers of its node without their passwords", async () => {
    const world = healthy();
    const peer = { myASN: 1, peerASN: 2, peerAddress: "10.0.0.1", password: "of the router" };
    const nodeSelectors = [{ matchLabels: { rack: "n1" } }];
    world.objects.push(own("BGPPeer", "rack", { ...peer, nodeSelectors }, "v1beta2"));
    const pageOf = (node: string) =>
      nodeEndpoint({ ...sources, checkReach: undefined, config: configOfSpeaker(world, node) })();
    const page = await pageOf("n1");
    const tor = { name: "tor", address: "192.168.1.1" };
    assert.deepEqual(page.config?.peers, [{ name: "rack", address: "10.0.0.1" }, tor]);
    assert.deepEqual((await pageOf("n2")).config?.peers, [tor]);
    assert.equal(page.config?.pools[0]?.prefixes[0], "192.168.1.240/29");
    assert.equal(JSON.stringify(page).includes(peer.password), false);
    assert.equal(asNodeResponse({ ...page, config: null }), undefined);
  });

  it("shares one check of the other speakers among requests, and begins another one later", async () => {
    let checks = 0;
    const checkReach = async () => {
      checks += 1;
      await Promise.resolve();
      return { address: "192.0.2.1", port: 7946, speakers: [] };
    };
    const show = nodeEndpoint({ ...sources, checkReach });
    await Promise.all([show(), show(), show()]);
    assert.equal(checks, 1);
    await show();
    assert.equal(checks, 2);
  });

  it("DOC-5: has a mark that differs for other keys, and is too short to guess a key by it", () => {
    assert.equal(keyMark("a key"), keyMark("a key"));
    assert.notEqual(keyMark("a key"), keyMark("another key"));
    assert.match(keyMark("a key"), /^[0-9a-f]{4}$/);
    assert.equal(keyMark(""), "none");
  });
});

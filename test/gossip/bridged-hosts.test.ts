/** The rings of a test file run side by side, so the faults of one must not reach another. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { whyNoNamespaces } from "../support/index.ts";
import { BridgedHosts } from "./bridged-hosts.ts";

describe("hosts on a bridge", { skip: whyNoNamespaces("nft") }, () => {
  it("lose their own packets, and not those on another bridge", async (t) => {
    const lossy = await BridgedHosts.create(["a", "b"]);
    t.after(() => lossy.remove());
    const healthy = await BridgedHosts.create(["a", "b"]);
    t.after(() => healthy.remove());

    lossy.lose(100);

    const answers = [lossy, healthy].map((hosts) => hosts.whoHas("a", hosts.address(2)));
    assert.deepEqual(await Promise.all(answers), [[], [healthy.mac("b")]]);
  });
});

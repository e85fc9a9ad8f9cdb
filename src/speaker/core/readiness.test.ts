import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ResourceSet } from "../../model/config/index.ts";
import { FedSource } from "../../../test/support/fed-source.ts";
import { bgp, l2, peer, pool } from "../../../test/support/resources.ts";
import { SpeakerReadiness } from "./readiness.ts";

const pools = [pool("lan", { addresses: ["198.18.1.0/24"] })];
const faulty = { pools, bgpAdvertisements: [bgp("all")], peers: [peer("tor", { myASN: 0 })] };
const refused = { pools: [pool("empty", {})] };

/** A speaker that has its lists, and has had these configurations. */
function after(...history: Partial<ResourceSet>[]): SpeakerReadiness {
  const [readiness, source] = [new SpeakerReadiness(), new FedSource()];
  readiness.synced();
  for (const resources of history) {
    source.feed(resources);
    readiness.take(source.outcome ?? { kind: "missing" });
    if (source.config !== undefined) readiness.decided();
  }
  return readiness;
}

describe("the readiness of a speaker", () => {
  it("MET-30: comes with the lists, the configuration and the first pass", () => {
    const [readiness, source] = [new SpeakerReadiness(), new FedSource()];
    source.feed({ pools });
    readiness.take(source.outcome ?? { kind: "missing" });
    assert.match(readiness.whyUnready() ?? "", /first lists/);
    readiness.synced();
    assert.match(readiness.whyUnready() ?? "", /joining/);
    readiness.decided();
    assert.equal(readiness.whyUnready(), undefined);
  });

  it("MET-30: needs no configuration, once it is known that there is none", () => {
    const readiness = after();
    assert.match(readiness.whyUnready() ?? "", /first lists/);
    readiness.take({ kind: "missing" });
    assert.equal(readiness.whyUnready(), undefined);
  });

  it("MET-30: is lost to a refusal only if no configuration is in force", () => {
    assert.match(after(refused).whyUnready() ?? "", /refused: IPAddressPool metallb-system\/empty/);
    assert.equal(after(refused, { pools }).whyUnready(), undefined);
    const running = after({ pools }, refused);
    assert.deepEqual([running.whyUnready(), running.configuration.state], [undefined, "refused"]);
  });

  it("MET-30: is lost to a faulty object only if the rest announces nothing", () => {
    assert.match(
      after(faulty).whyUnready() ?? "",
      /announces nothing: BGPPeer metallb-system\/tor/,
    );
    const serving = after({ ...faulty, l2Advertisements: [l2("all")] });
    assert.equal(serving.whyUnready(), undefined);
    assert.match(serving.configuration.effect ?? "", /^left out: BGPPeer metallb-system\/tor; /);
  });
});

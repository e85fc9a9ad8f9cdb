/** Hints about BGP settings that are valid and reach no router. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { bgp, peer, pool, withSettings } from "../../../../test/support/resources.ts";
import type { BGPAdvertisement, BGPPeer } from "../../../model/kube/index.ts";
import { lintDocuments } from "../lint-documents.ts";

/** The code and path of each finding. */
function hintsOf(advertisement: BGPAdvertisement, ...peers: BGPPeer[]): string[] {
  const apiVersion = "metallb.io/v1beta1";
  const items = [
    { apiVersion, kind: "IPAddressPool", ...pool("lan", { addresses: ["203.0.113.0/24"] }) },
    { apiVersion, kind: "BGPAdvertisement", ...advertisement },
    ...peers.map((peer) => ({ apiVersion: "metallb.io/v1beta2", kind: "BGPPeer", ...peer })),
  ];
  const text = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  const options = { bgpType: undefined, namespace: "metallb-system" };
  const { findings } = lintDocuments([{ name: "a", text }], options);
  return findings.map(({ code, path }) => `${code} ${path.replace("metadata.annotations.", "")}`);
}

const outer = peer("outer");
const inner = peer("inner", { peerAddress: "192.0.2.2", peerASN: 64_600 });

describe("a hint about BGP", () => {
  it("HINT-20: reports a localPref that no peer gets", () => {
    const preferred = (...peers: string[]) => bgp("lan", { localPref: 200, peers });
    assert.deepEqual(hintsOf(preferred(), outer), ["HINT-20 spec.localPref"]);
    assert.deepEqual(hintsOf(preferred("outer"), outer, inner), ["HINT-20 spec.localPref"]);
    assert.deepEqual(hintsOf(preferred(), outer, inner), []);
    assert.deepEqual(hintsOf(preferred()), []);
    assert.deepEqual(hintsOf(preferred("outer", "unknown"), outer), ["HINT-2 spec.peers[1]"]);
  });

  it("HINT-20: reports prepends that no peer gets", () => {
    const standby = withSettings(bgp("lan"), { "as-path-prepend": "2" });
    assert.deepEqual(hintsOf(standby, inner), ["HINT-20 metallb-ts/as-path-prepend"]);
    assert.deepEqual(hintsOf(standby, inner, outer), []);
  });

  it("HINT-21: reports a peer that is alone in its group", () => {
    const inGroup = (peer: BGPPeer) => withSettings(peer, { "redundancy-group": "uplinks" });
    assert.deepEqual(hintsOf(bgp("lan"), inGroup(inner), outer), [
      "HINT-21 metallb-ts/redundancy-group",
    ]);
    assert.deepEqual(hintsOf(bgp("lan"), inGroup(inner), inGroup(outer)), []);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { routeTo } from "../../../test/support/bgp-session.ts";
import { peerOpen, talk } from "../../../test/support/bgp-talk.ts";
import { type Role, roles } from "./capabilities.ts";
import { encodeBgpMessage } from "./message.ts";

const fitting: Readonly<Record<Role, Role>> = {
  provider: "customer",
  customer: "provider",
  peer: "peer",
  rs: "rs-client",
  "rs-client": "rs",
};

describe("roles of the two sides", () => {
  it("BGP-82: only a role that fits ours is accepted, and a router without one", () => {
    for (const role of roles) {
      for (const theirs of [undefined, ...roles]) {
        const { connect, receive, said, session, offered } = talk({ role });
        connect();
        assert.equal(offered().capabilities.role, role);
        receive(peerOpen(64513, theirs && { role: theirs }), encodeBgpMessage("keepalive"));
        const fits = theirs === undefined || theirs === fitting[role];
        assert.equal(session.status().state === "established", fits, `${role} ${theirs}`);
        assert.equal(said().includes("notification 2/11"), !fits);
        const why = session.status().lastError ?? "";
        assert.ok(fits || (why.includes(`role ${role}`) && why.includes(`role ${theirs}`)), why);
      }
    }
  });

  it("BGP-82: say nothing inside one AS, and nothing without the setting", () => {
    const inner = talk({ role: "customer", peerAsn: 64512 });
    inner.connect();
    assert.equal(inner.offered().capabilities.role, undefined);
    inner.receive(peerOpen(64512, { role: "peer" }), encodeBgpMessage("keepalive"));
    assert.equal(inner.session.status().state, "established");
    const plain = talk();
    plain.establish({ role: "peer" });
    assert.equal(plain.offered().capabilities.role, undefined);
    assert.equal(plain.session.status().state, "established");
  });

  it("BGP-82: OTC is on routes to customers, peers and clients of a route server", () => {
    const otc = "c023040000fc00";
    for (const [role, isMarked] of [
      ["provider", true],
      ["peer", true],
      ["rs", true],
      ["customer", false],
      ["rs-client", false],
      [undefined, false],
    ] as const) {
      const { establish, step, lastUpdate } = talk(role && { role });
      step({ kind: "routes", routes: [routeTo("203.0.113.5/32")] });
      establish();
      const text = Buffer.from(lastUpdate()).toString("hex");
      assert.equal(text.includes(otc), isMarked, `${role} ${text}`);
    }
  });
});

import assert from "node:assert/strict";
import { it } from "node:test";
import { peerOfSessionMessage, sessionMessage } from "./bgp.ts";

it("HIST-2: the message of a session's event names its peer as released speakers do", () => {
  const text = 'BGPPeer "tor-2" has the same router';
  assert.equal(sessionMessage("tor", text), `BGPPeer "tor": ${text}`);
  assert.equal(peerOfSessionMessage(sessionMessage("tor", text)), "tor");
  assert.equal(peerOfSessionMessage(`no session: ${text}`), undefined);
});

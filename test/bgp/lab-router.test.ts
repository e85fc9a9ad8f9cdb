/** BGP and BFD on real frames with no router installed: the lab's small router speaks BGP, and a second speaker its BFD. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../support/eventually.ts";
import { LineProgram, whyNoNamespaces } from "../support/index.ts";
import { node } from "./node-end.ts";
import {
  nodeAddress,
  startCable,
  startSpeaker,
  tor,
  web,
  webPrefix,
} from "./router-and-speaker.ts";

const program = fileURLToPath(new URL("../../sandbox/lab/router-main.ts", import.meta.url));
const options = { skip: whyNoNamespaces("setpriv") ?? false, timeout: 120_000 };

it(
  "BFD-8, BFD-16: a route reaches the router's kernel and leaves it, and a silent BFD ends the session",
  options,
  async (t) => {
    const wire = await startCable(t);
    const router = new LineProgram(wire.on("client", [...node, program, tor.address, "64513"]));
    t.after(() => router.stop("SIGKILL"));
    const [speaker, routersBfd] = [startSpeaker(t, wire), startSpeaker(t, wire, "client")];
    const inKernel = (): string => wire.ip("client", `route show ${webPrefix}`);
    // With the default profile, which takes 0.9 s to notice.
    routersBfd.order({ peers: [{ name: "node", address: nodeAddress, bfdProfile: "usual" }] });
    speaker.order({ peers: [{ ...tor, bfdProfile: "usual" }], announce: web });
    await speaker.establishedWithBfd();
    await eventually(() => assert.match(inKernel(), /via 10\.99\.0\.10 /));
    speaker.order({ withdraw: web.service });
    await eventually(() => assert.equal(inKernel(), ""));
    await routersBfd.stop("SIGKILL");
    await speaker.log.expect({ event: "sessionDown", error: /BFD down/ });
  },
);

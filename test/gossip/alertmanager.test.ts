/**
 * Debian's prometheus-alertmanager in a ring with metallb-ts members. It sends its own state, and uses TCP for all
 * messages.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { whyNoNamespaces } from "../support/index.ts";
import { scenario } from "../support/scenario.ts";
import { Alertmanager, fetchAlertmanager } from "./alertmanager.ts";
import { MixedRing } from "./mixed-ring.ts";

const skip = whyNoNamespaces("nft", "setpriv") ?? fetchAlertmanager();

describe("a ring with Debian's prometheus-alertmanager", { skip, timeout: 300_000 }, () => {
  const data = mkdtempSync(join(tmpdir(), "alertmanager-"));
  let ring: MixedRing;
  let manager: Alertmanager;
  let name: string;
  const ours = ["ours0", "ours1"];
  before(async () => {
    ring = await MixedRing.prepare({ ours: 2 });
    await ring.hosts.connect("am", 9);
    for (const member of ours) ring.start(member);
    await ring.agree();
  });
  after(async () => {
    await manager?.stop("SIGKILL");
    await ring?.remove();
    rmSync(data, { recursive: true });
  });

  const step = scenario("has it as a member from its join to its leave");

  step("ML-27d, ML-70: it joins with its state, and both sides list each other", async () => {
    const peers = ours.map((member) => ring.address(member));
    const place = { address: ring.hosts.address(9), port: ring.port, peers, data };
    manager = new Alertmanager(ring.hosts.on("am"), place);
    const seen = await ring.soon(manager.members(3));
    assert.deepEqual(seen.addresses, [...peers, place.address].sort());
    name = seen.name;
    await ring.soon(Promise.all(ours.map((member) => ring.member(member).sees([...ours, name]))));
  });

  step(
    "ML-102, ML-106: it declares a dead metallb-ts member dead, and sees it return",
    async () => {
      await ring.kill("ours1");
      await ring.soon(manager.members(2));
      ring.start("ours1");
      await ring.soon(manager.members(3));
      await ring.soon(Promise.all(ours.map((member) => ring.member(member).sees([...ours, name]))));
    },
  );

  step("ML-108: its message that it leaves takes effect at once", async () => {
    await manager.stop("SIGTERM");
    await ring.agree();
    const left = ring
      .member("ours0")
      .lines.filter(({ event, node }) => event === "leave" && node === name);
    assert.deepEqual(
      left.map(({ detail }) => detail),
      [`by ${name}`],
    );
  });
});

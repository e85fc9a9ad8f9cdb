import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseAddress } from "../../protocols/ip/index.ts";
import type { AddressAnswer } from "./check-result.ts";
import { announcedBy, seenOfService } from "./seen-condition.ts";
import type { OwnedService } from "./assignments.ts";

const owned: OwnedService = {
  service: "shop/web",
  ips: [parseAddress("192.0.2.1")!],
  owner: "n2",
  interfaces: undefined,
};

describe("the condition Announced", () => {
  it("names the owner, and says why it is not the first in MetalLB's order", () => {
    assert.deepEqual(announcedBy(owned), {
      type: "Announced",
      status: "True",
      reason: "Announcing",
      message: 'node "n2" announces it',
    });
    const words = ["KeepsAddress", "and keeps it"] as const;
    const kept = announcedBy({ ...owned, standing: words });
    const reported = [kept.reason, kept.message];
    assert.deepEqual(reported, ["KeepsAddress", 'node "n2" announces it and keeps it']);
  });
});

describe("the condition Seen", () => {
  it("names spec.interfaces if an owner answers with two interfaces in one network", () => {
    const messageOf = (...answers: AddressAnswer[]) =>
      seenOfService("n2", [["192.0.2.1", { seen: "yes", answers, otherAnswers: [] }]])?.message;
    const [first, second] = ["02:00:00:00:00:01", "02:00:00:00:00:02"];
    const apart = messageOf({ mac: first, on: "eth0" }, { mac: second, on: "eth1" });
    assert.equal(apart, `192.0.2.1 is answered by ${first}, ${second}`);
    const together = messageOf({ mac: first, on: "eth0" }, { mac: second, on: "eth0" });
    assert.match(together ?? "", /node "n2" has two interfaces in one network, .*spec\.interfaces/);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { addressElement, ownerMaps, timedKeys } from "./forwarding-rules.ts";
import {
  accepted,
  dropped,
  families,
  ip,
  tableRig,
} from "../../../test/support/forwarding-table.ts";

for (const setting of families) {
  const { family } = setting;
  const { service, sentTo, path, segment, open } = tableRig(setting);

  describe(`the cost of stray segments, IPv${family}`, () => {
    const round = sentTo("first", 143);

    /** No node has the connections of `stray`, which returns the frames that they cause between the nodes. */
    function openAtRest(others = 4) {
      const rig = open({ path: { ...path, others } });
      rig.wanted.deleteElement("moved", addressElement(ip(service)));
      const stray = (count: number, firstPort = 1) => {
        let frames = 0;
        for (let sourcePort = firstPort; sourcePort < firstPort + count; sourcePort++) {
          const { copy } = rig.arrive({ ...segment, sourcePort });
          if (copy?.ttl === 143) rig.arrive({ ...segment, sourcePort, ttl: 140 });
          frames += copy?.ttl === 143 ? 2 * (others + 1) : copy ? 1 : 0;
        }
        return frames;
      };
      return { ...rig, stray };
    }

    it("FWD-15: passes no first segment on, but its retransmission and all that follow", () => {
      const { kernel, arrive, stray } = openAtRest();
      assert.equal(stray(50), 0);
      assert.deepEqual([arrive(segment), arrive(segment)], [dropped, round]);
      kernel.advance(3_000_000);
      assert.deepEqual(arrive(segment), round);
    });

    it("FWD-15: takes a keep-alive probe or a retransmission after 120 s for a repetition", () => {
      const { kernel, arrive } = openAtRest();
      arrive(segment);
      kernel.advance(120_000);
      assert.deepEqual(arrive(segment), round);
      assert.deepEqual(arrive({ ...segment, destinationPort: 81 }), dropped);
    });

    it("FWD-15: rounds that find nothing take 1,000 frames a second, in a subnet of any size", () => {
      for (const others of [9, 63]) {
        const { kernel, stray } = openAtRest(others);
        for (const first of [1, 1000]) stray(70, first);
        for (const frames of [stray(70), (kernel.advance(1000), stray(70, 1000))])
          assert.ok(frames >= 1000 && frames <= 1000 + 4 * (others + 1), `${others}: ${frames}`);
      }
    });

    it("FWD-15: they may take more after a node has come or gone", () => {
      const { wanted, stray } = openAtRest(63);
      wanted.setTimed("settling", timedKeys("settling", family), 1000);
      stray(170);
      assert.equal(stray(170), 20_224);
    });

    it("FWD-15: rounds that find their connection have no limit", () => {
      const { arrive } = open();
      for (let sourcePort = 1; sourcePort < 120; sourcePort++)
        assert.deepEqual(arrive({ ...segment, sourcePort }), round);
    });

    it("FWD-15: after a move a flood goes to the former owner only, and connections are still found", () => {
      const { wanted, arrive, stray } = openAtRest();
      wanted.setElement("moved", addressElement(ip(service)));
      wanted.setElement("former-owners", addressElement(ip(service), "second"));
      assert.equal(stray(26), 260);
      assert.equal(stray(100, 1000), 100);
      assert.deepEqual(
        [arrive(segment), arrive(segment)],
        [sentTo("second", 205), sentTo("second", 143)],
      );
      stray(100, 1000);
      assert.deepEqual(arrive({ ...segment, sourcePort: 1099 }), sentTo("second", 205));
      assert.deepEqual(arrive(segment), sentTo("second", 143));
    });

    it("FWD-15: a flood that repeats its ports pays for one round each, and then leaves the budget to others", () => {
      const { kernel, arrive, stray } = openAtRest(9);
      assert.deepEqual([stray(40), stray(40), stray(40), stray(40)], [0, 800, 0, 0]);
      const reset = { state: "invalid", flags: ["RST"] } as const;
      assert.deepEqual(
        [arrive(segment), arrive(reset), arrive({ ...reset, ttl: 140 })],
        [dropped, round, dropped],
      );
      kernel.advance(1000);
      assert.deepEqual(arrive(segment), round);
    });

    it("FWD-15: the last three owners are asked when the budget is spent", () => {
      const { wanted, arrive, stray } = openAtRest(63);
      for (const [index, node] of ["second", "next", "picked"].entries())
        wanted.setElement(ownerMaps[index]!, addressElement(ip(service), node, index));
      stray(20);
      stray(20);
      const earlierCopies = [sentTo("next", 205).copy, sentTo("picked", 205).copy];
      assert.deepEqual(
        [arrive(segment), arrive(segment)],
        [dropped, { ...sentTo("second", 205), earlierCopies }],
      );
    });

    it("FWD-15: finds a connection while a flood has filled the notes", () => {
      const { wanted, kernel, arrive, stray } = openAtRest();
      kernel.maxLearned = 20;
      assert.equal(stray(60), 0);
      kernel.advance(2000);
      assert.deepEqual([arrive(segment), arrive(segment)], [dropped, round]);
      wanted.setElement("former-owners", addressElement(ip(service), "second"));
      assert.deepEqual(arrive({ ...segment, sourcePort: 999 }), sentTo("second", 205));
    });

    it("FWD-4, FWD-15: a segment that the hold has dropped goes round when it is repeated", () => {
      const { wanted, kernel, arrive } = openAtRest();
      wanted.setTimed("hold", timedKeys("hold", family), 8000);
      assert.deepEqual([arrive(segment), arrive({ ...segment, ttl: 140 })], [round, dropped]);
      kernel.advance(12_000);
      assert.deepEqual([arrive(segment), arrive({ ...segment, ttl: 140 })], [round, accepted]);
    });

    it("FWD-15: the former owner gets a reset at once, and drops what it does not know", () => {
      const { wanted, arrive } = openAtRest();
      const reset = { state: "invalid", flags: ["RST"] } as const;
      assert.deepEqual(arrive({ ...reset, sourcePort: 1 }), dropped);
      wanted.setElement("former-owners", addressElement(ip(service), "second"));
      assert.deepEqual(arrive(reset), sentTo("second", 205));
      assert.deepEqual(arrive({ ...segment, ttl: 205 }), dropped);
      assert.deepEqual(arrive({ ...segment, ttl: 205, state: "established" }), accepted);
    });

    it("FWD-15: ICMP errors have a limit of their own", () => {
      const { arrive } = openAtRest();
      const copies = Array.from(
        { length: 150 },
        () => arrive({ protocol: "ICMP", state: "invalid" }).copy,
      );
      assert.equal(copies.filter(Boolean).length, 100);
    });
  });
}

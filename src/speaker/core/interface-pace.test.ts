import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, it } from "node:test";
import { parseAddress } from "../../protocols/ip/index.ts";
import { type NetworkInterface, planInterfaces } from "../../protocols/layer2/index.ts";
import { FakeNode, link } from "../../../test/support/fake-announcer-sockets.ts";
import { InterfacePace } from "./interface-pace.ts";

const pods = Array.from({ length: 90 }, (_, at) => link(at + 2, { addresses: [] }));

/** The indexes of the interfaces with ARP after each step. */
function steps(pace: InterfacePace, interfaces: readonly NetworkInterface[]): number[][] {
  pace.take(planInterfaces(interfaces));
  const all: number[][] = [];
  do all.push(pace.next().arp.map(({ index }) => index));
  while (pace.isBehind);
  return all;
}

describe("many interfaces at once", () => {
  it("L2-260: come up four in a turn, those with an address first", () => {
    const all = steps(new InterfacePace(undefined), [
      ...pods,
      link(99, { addresses: ["192.0.2.1"] }),
    ]);
    assert.deepEqual(all.slice(0, 2), [
      [2, 3, 4, 99],
      [2, 3, 4, 5, 6, 7, 8, 99],
    ]);
    assert.equal(all.at(-1)?.length, 91);
  });

  it("L2-260: lose their carrier and go away without waiting", () => {
    const pace = new InterfacePace(undefined);
    steps(pace, pods);
    pace.take(planInterfaces(pods.slice(0, 40).map((pod) => ({ ...pod, operState: "down" }))));
    assert.deepEqual(
      pace.next().all.map(({ operState }) => operState),
      Array(40).fill("down"),
    );
  });

  it("L2-260: get gratuitous frames over several turns, and none for an address that is withdrawn by then", async (context) => {
    const node = new FakeNode();
    context.after(() => node.announcer.close());
    node.setInterfaces(pods);
    const announcements = (): number =>
      pods.reduce((sum, { index }) => sum + (node.opened(index, 0x0806)[0]?.sent.length ?? 0), 0) /
      2;
    for (let at = 0; at < 10; at++)
      node.announcer.announce(`shop/${at}`, parseAddress(`192.0.2.${at + 1}`)!, "all");
    assert.equal(announcements(), 10 * 4);
    node.announcer.withdraw("shop/0");
    await nextTurn();
    assert.ok(announcements() > 40 && announcements() <= 40 + 256);
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    assert.equal(announcements(), 9 * 90 + 4);
  });
});

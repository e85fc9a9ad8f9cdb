import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FakeTable } from "../../../test/support/fake-nftables.ts";
import { nft } from "./expressions.ts";
import { pingTable } from "./ping-rules.ts";
import { WantedTable } from "./wanted-table.ts";

const key = Uint8Array.of(192, 0, 2, 1);

function open() {
  const wanted = new WantedTable(pingTable({ family: 4, name: "t" }));
  const kernel = new FakeTable();
  kernel.write(wanted);
  return { wanted, kernel };
}

describe("a wanted table", () => {
  it("FWD-11: sends nothing for changes that cancel out, or that the kernel has", () => {
    const { wanted, kernel } = open();
    wanted.setRules({ kept: [[nft.drop()]] });
    wanted.setElement("addresses", { key });
    kernel.write(wanted);
    wanted.setRules({ kept: [[nft.drop()]], brief: [] });
    wanted.deleteChain("brief");
    wanted.deleteElement("addresses", { key });
    wanted.setElement("addresses", { key });
    wanted.deleteElement("addresses", { key: Uint8Array.of(192, 0, 2, 2) });
    assert.deepEqual(wanted.takeMessages(), []);
  });

  it("FWD-11: replaces the rules of a chain, deletes it, and creates it again", () => {
    const { wanted, kernel } = open();
    const lengths = [1, 2, undefined, 2].map((count) => {
      if (count === undefined) wanted.deleteChain("own");
      else wanted.setRules({ own: Array.from({ length: count }, () => [nft.drop()]) });
      kernel.write(wanted);
      return kernel.chains.get("own")?.length;
    });
    assert.deepEqual(lengths, [1, 2, undefined, 2]);
  });

  it("FWD-12: keeps a key of two users until both have left, with the value of the later", () => {
    const { wanted, kernel } = open();
    const valueAfter = (user: string, value?: string): string | undefined => {
      wanted.setElementsOf(user, "addresses", value ? [{ key, value: Buffer.from(value) }] : []);
      kernel.write(wanted);
      return /old|new/.exec(String(kernel.sets.get("addresses")!.get("c0000201")))?.[0];
    };
    assert.deepEqual(
      [
        valueAfter("a", "old"),
        valueAfter("b", "new"),
        valueAfter("b"),
        valueAfter("b", "new"),
        valueAfter("a"),
        valueAfter("b"),
      ],
      ["old", "new", "old", "new", "new", undefined],
    );
  });
});

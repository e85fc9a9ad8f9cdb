import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defaultHolds } from "../../base/index.ts";
import { parseGoFlags } from "./go-flags.ts";
import { modernFlags } from "./modern-flags.ts";
import { startProgram } from "./start-program.ts";
import { holds } from "./test-holds.ts";

async function start(env: Record<string, string>): Promise<{ status: number; log: string }> {
  let log = "";
  const write = (text: string): void => void (log += text);
  const status = await startProgram({
    name: "speaker",
    parsed: parseGoFlags("speaker", modernFlags, [], env),
    withoutEffect: {},
    env,
    output: { out: write, err: write },
    run: async () => 0,
  });
  return { status, log };
}

describe("METALLB_TEST_HOLDS", () => {
  it("shortens only the holds that it names, and is logged as a warning", async () => {
    assert.doesNotMatch((await start({})).log, /"warn"/);
    assert.deepEqual(holds, defaultHolds);
    const { status, log } = await start({ METALLB_TEST_HOLDS: "linkReturnMs=3000,firstClaimMs=1" });
    assert.equal(status, 0);
    assert.match(log, /"level":"warn","msg":"METALLB_TEST_HOLDS is for tests only/);
    assert.deepEqual(holds, { ...defaultHolds, linkReturnMs: 3000, firstClaimMs: 1 });
  });

  for (const entry of [
    "link=1",
    "constructor=1",
    "linkReturnMs",
    "linkReturnMs=3s",
    "linkReturnMs=0",
    "linkReturnMs=30001",
  ]) {
    it(`ends the program at "${entry}", and lists what is allowed`, async () => {
      const { status, log } = await start({ METALLB_TEST_HOLDS: entry });
      assert.equal(status, 1);
      assert.ok(log.includes(`the entry \\"${entry}\\": write NAME=MILLISECONDS`), log);
      assert.match(log, /linkReturnMs=30000/);
    });
  }
});

/**
 * Random histories of control plane nodes, judged by what a client gets and never by what the pods report.
 * `CONTROL_PLANE_SEED` replays one.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { variants } from "../support/variants.ts";
import { seededHistory, stories } from "./control-plane/stories.ts";

describe("the address of the control plane in random histories", () => {
  const replayed = process.env["CONTROL_PLANE_SEED"];
  const count = variants({ few: 2, all: 300 });
  const seeds = replayed ? [Number(replayed)] : Array.from({ length: count }, (_, at) => at + 1);

  for (const [title, story] of Object.entries(stories)) {
    it(title, () => {
      for (const seed of seeds)
        assert.doesNotThrow(() => seededHistory(story, seed), `CONTROL_PLANE_SEED=${seed}`);
    });
  }
});

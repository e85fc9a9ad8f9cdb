/** One test in named steps, for a story in which each step needs the state that those before it leave. */
import assert from "node:assert/strict";
import { it, type TestContext, type TestOptions } from "node:test";

type StepBody = (context: TestContext) => unknown;

/**
 * Declares the test, and returns the function that adds a step to it. Steps are subtests that run in their order, also
 * with `--test-randomize`, and `--test-name-pattern` selects them together, by `title`. After a step has failed, the
 * rest are skipped, as their failures would only hide the first.
 */
export function scenario(
  title: string,
  options: TestOptions = {},
): (title: string, body: StepBody) => void {
  const steps: [title: string, body: StepBody][] = [];
  it(title, options, async (context) => {
    // Inside a running test this starts at once, before the steps are added.
    await Promise.resolve();
    assert.notEqual(steps.length, 0);
    let skip: string | false = false;
    for (const [name, body] of steps) {
      let hasPassed = false;
      await context.test(name, { skip }, async (own) => {
        await body(own);
        hasPassed = true;
      });
      if (!hasPassed) skip ||= `"${name}" failed`;
    }
  });
  return (name, body) => void steps.push([name, body]);
}

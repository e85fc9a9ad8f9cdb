import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServerCause } from "../../model/features/index.ts";
import { afterRound, type ServerHealth, writerAmong } from "./index.ts";

/** How a server fails at a time in seconds. "absent": Kubernetes does not list it. */
type Course = (seconds: number) => ServerCause | "absent" | false;

const good: Course = () => false;
const from =
  (begin: number, end: number, cause: ReturnType<Course> = "etcd"): Course =>
  (at) =>
    at > begin && at <= end && cause;
const rhythm =
  (bad: number, well: number, cause: ReturnType<Course> = "etcd"): Course =>
  (at) =>
    (at - 0.25) % (bad + well) < bad && cause;

/** The servers are a, b and so on, and a round takes 0.5 s. Gives each change of the ready ones with its time. */
function changes(courses: readonly Course[], first = "abc".slice(0, courses.length)): string[] {
  let health: ReadonlyMap<string, ServerHealth> = new Map();
  const all = [`0 ${first}`];
  for (let toMs = 0; toMs <= 150_000; toMs += 500) {
    const results = new Map(
      courses.flatMap((course, at) => {
        const result = toMs > 0 && course(toMs / 1000);
        return result === "absent" ? [] : [["abc"[at]!, result || undefined] as const];
      }),
    );
    health = afterRound(health, { results, fromMs: toMs - 500, toMs, listed: new Set(first) });
    const ready = [...health]
      .flatMap(([name, { cause }]) => (cause ? [] : name))
      .sort()
      .join("");
    if (ready !== all.at(-1)!.split(" ")[1]) all.push(`${toMs / 1000} ${ready}`);
  }
  return all.slice(1);
}

describe("the readiness of API servers", () => {
  it("CP-2: a server leaves after two refusals or 4 s of other failures, and returns after 10 s", () => {
    assert.deepEqual(changes([from(1, 1.5, "refused"), from(40, 43.5), good]), []);
    assert.deepEqual(changes([from(1, 3, "refused"), good]), ["2 b", "13 ab"]);
    assert.deepEqual(changes([from(1, 50, "token"), good]), ["5 b", "60 ab"]);
    assert.deepEqual(changes([good, good], "a"), ["10 ab"]);
  });

  it("CP-2: a server that is unready half of the time or more leaves for good", () => {
    assert.deepEqual(changes([rhythm(4, 0.6), good]), ["4 b"]);
    assert.deepEqual(changes([rhythm(5, 2), good]), ["4 b"]);
    assert.deepEqual(changes([rhythm(0.5, 0.5), good]), ["11.5 b"]);
    assert.deepEqual(changes([rhythm(3, 1), rhythm(0.5, 9.5)]), ["31 b"]);
  });

  it("CP-2: with long spells it returns once, also if Kubernetes drops it meanwhile", () => {
    assert.deepEqual(changes([rhythm(40, 35), good]), ["4 b", "50 ab", "79 b"]);
    assert.deepEqual(changes([rhythm(30, 15, "absent"), good]), ["1 b", "40 ab", "46 b"]);
  });

  it("CP-2: nothing changes while all fail, whichever begins or ends first", () => {
    assert.deepEqual(changes([from(1, 40), from(4.5, 31), from(3, 35)]), []);
    assert.deepEqual(changes([from(1, 9, "expired"), from(1, 9, "refused")]), []);
  });

  it("CP-2: a server that stays bad after a common failure leaves after 10 s", () => {
    assert.deepEqual(changes([from(1, 999), from(1, 20)]), ["30 b"]);
  });

  it("CP-2: servers that pass count at once if no other is left", () => {
    assert.deepEqual(changes([good, good], ""), ["0 ab"]);
    assert.deepEqual(changes([from(1, 999, "refused"), good], "a"), ["2 b"]);
  });

  it("CP-2: if all refuse the token, a dead one still leaves, but not for one that was left out", () => {
    const refusing = from(0, 999, "token");
    assert.deepEqual(changes([(at) => (at > 9 ? "refused" : "token"), refusing]), ["9.5 b"]);
    assert.deepEqual(changes([from(9, 999, "refused"), refusing]), ["4 a"]);
  });

  it("CP-3: the writer is beside an API server if a speaker runs there", () => {
    const servers = [{ address: "192.0.2.2", port: 6443, nodeName: "m" }];
    assert.equal(writerAmong(["z", "m", "a"], servers), "m");
    assert.equal(writerAmong(["z", "a"], servers), "a");
  });
});

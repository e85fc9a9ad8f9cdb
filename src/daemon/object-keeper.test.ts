import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, it, type TestContext } from "node:test";
import { KubeApiError } from "../platform/kube/index.ts";
import { ApiFailures } from "./api-failures.ts";
import { ObjectKeeper, type ObjectKeeperOptions } from "./object-keeper.ts";

const refused = KubeApiError.refused("PUT /x", 403, "");
const outage = KubeApiError.refused("PUT /x", 503, "");

/** Objects that each differ by a number of requests, with a clock that only the test moves. */
class Objects {
  nowMs = 1000;
  /** The number of requests that each name still needs. */
  readonly missing = new Map<string, number>();
  readonly failures = new Map<string, Error>();
  readonly asked: string[] = [];
  readonly reported: string[] = [];
  readonly keeper: ObjectKeeper;
  readonly #context: TestContext;

  constructor(context: TestContext, more: Partial<ObjectKeeperOptions<void>> = {}) {
    this.#context = context;
    context.mock.timers.enable({ apis: ["setTimeout"] });
    context.mock.method(performance, "now", () => this.nowMs);
    const failures = new ApiFailures((error) => this.reported.push(String(error)));
    this.keeper = new ObjectKeeper({
      next: (name) => this.#next(name),
      failures,
      ...more,
    });
    this.keeper.start();
  }

  want(name: string, requests = 1): void {
    this.missing.set(name, requests);
    this.keeper.check(name);
  }

  /** Moves the clock, and waits until requests are answered. */
  async run(ms: number): Promise<void> {
    this.nowMs += ms;
    this.#context.mock.timers.tick(ms);
    for (let turn = 0; turn < 50; turn++) await nextTurn();
  }

  #next(name: string): Promise<void> | undefined {
    const missing = this.missing.get(name) ?? 0;
    return missing === 0 ? undefined : this.#ask(name, missing);
  }

  async #ask(name: string, missing: number): Promise<void> {
    this.asked.push(name);
    await nextTurn();
    const failure = this.failures.get(name);
    if (failure !== undefined) throw failure;
    this.missing.set(name, missing - 1);
  }
}

describe("ObjectKeeper", () => {
  it("ST-1: one request after the other until nothing differs, and then none", async (context) => {
    const objects = new Objects(context);
    objects.want("a", 3);
    await objects.run(0);
    objects.keeper.check("a");
    await objects.run(60_000);
    assert.deepEqual(objects.asked, ["a", "a", "a"]);
  });

  it("ST-1: any number of checks during a request lead to one more look", async (context) => {
    let checks = 0;
    let finish: () => void = () => undefined;
    const next = (): Promise<void> | undefined =>
      ++checks % 2 === 0 ? undefined : new Promise((resolve) => (finish = resolve));
    const { keeper } = new Objects(context, { next });
    for (let check = 0; check < 5; check++) keeper.check("a");
    await nextTurn();
    assert.equal(checks, 1);
    finish();
    await nextTurn();
    assert.equal(checks, 3);
    finish();
    await nextTurn();
    assert.equal(checks, 4);
  });

  for (const error of [refused, outage]) {
    it(`CTL-7: a failure (${error.status}) is reported once, and tried again after pauses that grow to 30 s`, async (context) => {
      const objects = new Objects(context);
      objects.failures.set("a", error);
      objects.want("a");
      await objects.run(0);
      for (const pauseMs of [500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000, 30_000]) {
        const before = objects.asked.length;
        await objects.run(pauseMs - 1);
        assert.equal(objects.asked.length, before);
        await objects.run(1);
        assert.equal(objects.asked.length, before + 1);
      }
      assert.deepEqual(objects.reported, [String(error)]);
      objects.failures.clear();
      await objects.run(30_000);
      objects.failures.set("a", error);
      objects.want("a");
      await objects.run(0);
      assert.equal(objects.reported.length, 2, "it worked in between");
    });
  }

  it("a refusal delays no other object; while the server does not answer there are no requests", async (context) => {
    const objects = new Objects(context);
    objects.failures.set("a", refused);
    for (const name of ["a", "b"]) objects.want(name);
    await objects.run(0);
    assert.deepEqual(objects.asked, ["a", "b"]);
    objects.failures.set("a", outage);
    for (const name of ["a", "b"]) objects.want(name);
    await objects.run(0);
    assert.deepEqual(objects.asked, ["a", "b", "a"]);
    await objects.run(500);
    assert.deepEqual(objects.asked.slice(3), ["b", "a"], "who failed goes behind the others");
  });

  it("a sign of the server ends the pause for all objects", async (context) => {
    const objects = new Objects(context);
    objects.failures.set("a", outage);
    objects.want("a");
    for (let pause = 0; pause < 6; pause++) await objects.run(30_000);
    objects.failures.clear();
    objects.asked.length = 0;
    objects.want("b");
    await objects.run(0);
    assert.deepEqual(objects.asked, []);
    objects.keeper.start();
    await objects.run(0);
    assert.deepEqual(objects.asked, ["a", "b"]);
  });

  it("CTL-8: an object that another program deleted (404) or changed (409) is checked again, and is no failure", async (context) => {
    const objects = new Objects(context);
    objects.failures.set("a", KubeApiError.refused("PUT /x", 409, ""));
    objects.failures.set("b", KubeApiError.refused("PUT /x", 404, ""));
    for (const name of ["a", "b"]) objects.want(name);
    await objects.run(0);
    objects.failures.clear();
    await objects.run(500);
    assert.deepEqual(objects.asked, ["a", "b", "a", "b"]);
    assert.deepEqual(objects.reported, []);
  });

  it("works on so many names at once, and on none after its end", async (context) => {
    const objects = new Objects(context, { atOnce: 3 });
    for (const name of ["a", "b", "c", "d"]) objects.want(name, 2);
    await nextTurn();
    assert.deepEqual(objects.asked, ["a", "b", "c"]);
    for (const name of ["a", "b"]) objects.failures.set(name, refused);
    objects.keeper.stop();
    await objects.run(60_000);
    assert.equal(objects.asked.length, 3);
    assert.deepEqual(objects.reported, []);
  });

  it("reports that another program works against it", async (context) => {
    const objects = new Objects(context);
    objects.want("a", 1000);
    await objects.run(0);
    assert.equal(objects.asked.length, 20);
    assert.match(objects.reported.join(), /another writer keeps changing this object/);
  });
});

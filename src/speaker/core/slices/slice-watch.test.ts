import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { InMemoryClient } from "../../../../test/support/in-memory-client.ts";
import { turns, VirtualTime } from "../../../../test/support/virtual-time.ts";
import { apiRefusal } from "../../../../test/support/rig-api.ts";
import { atEachAwait, failEachRequest, type Run } from "../../../../test/support/interruptions.ts";
import type { KubeObject } from "../../../model/kube/index.ts";
import { KubeApiError } from "../../../platform/kube/index.ts";
import { silentLogger } from "../../../platform/process/index.ts";
import { SliceWatch } from "./slice-watch.ts";

const nameLabel = "kubernetes.io/service-name";
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at);

async function watching(context: TestContext, ...first: string[]) {
  context.after(() => watch.stop());
  const client = new InMemoryClient();
  const names = new Set(first);
  const changes: string[] = [];
  const versions = new Map<string, string | undefined>();
  const opened = context.mock.method(client, "watch");
  const known = new Set<string>();
  const settled: string[] = [];
  const watch = new SliceWatch({
    client,
    logger: silentLogger,
    wanted: () => new Set(names),
    onChange(key, slice) {
      const name = key.replace("shop/", "");
      known[slice ? "add" : "delete"](name);
      versions.set(name, slice?.metadata.resourceVersion);
      changes.push(`${slice ? "+" : "-"}${name}`);
    },
    onSettled: (how) => void settled.push(how),
  });
  watch.start();
  await turns();
  const firstRequests = client.takeRequests();
  opened.mock.resetCalls();
  const newService = (name: string) =>
    client.put("services", { metadata: { name, namespace: "shop" } }).metadata;
  return {
    firstRequests,
    versions,
    opened,
    newService,
    arrive: async (service: ReturnType<typeof newService>) => {
      names.add(service.name);
      watch.add(service, true);
      await turns();
    },
    client,
    watch,
    known,
    settled,
    put: (name: string, service = name) => {
      const labels = { [nameLabel]: service };
      return client.put<KubeObject>("endpointslices", {
        metadata: { name, namespace: "shop", labels },
      });
    },
    add: async (...more: string[]) => {
      for (const name of more) if (names.add(name)) watch.add({ name }, false);
      await turns();
    },
    take: () => turns().then(() => changes.splice(0)),
    listed: () => client.takeRequests().map((request) => /\((.*)\)/.exec(request)?.[1] ?? "all"),
  };
}

/** Lists read what is there now, and answer when the result is called. */
function holdAnswers(context: TestContext, client: InMemoryClient): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  const list = client.list.bind(client);
  context.mock.method(client, "list", async (...request: Parameters<typeof list>) => {
    const answer = await list(...request);
    return promise.then(() => answer);
  });
  return resolve;
}

describe("K8S-27: the watch of slices", () => {
  it("gets nothing of a Service until it is wanted, and then what it has already", async (context) => {
    const { put, add, take, listed } = await watching(context, "web");
    ["web", "db"].forEach((name) => put(name));
    assert.deepEqual(await take(), ["+web"]);
    await add("db", "web");
    put("db");
    assert.deepEqual([await take(), listed()], [["+db", "+db"], ["db"]]);
  });

  it("makes one list for the names that come during another", async (context) => {
    const { add, listed } = await watching(context, "web");
    await add("a", "b", "c");
    assert.deepEqual(listed(), ["a", "b,c"]);
  });

  it("merges the later watches at eight, and reports only what changed meanwhile", async (context) => {
    const { client, put, add, take, listed } = await watching(context, ...numbered("first", 10));
    ["first0", "s0", "s1", "s2"].forEach((name) => put(name));
    for (const name of numbered("s", 7)) await add(name);
    await take();
    client.setLagging(true);
    client.remove("endpointslices", "s1");
    put("s2");
    await add("s7");
    assert.deepEqual(
      [await take(), listed().at(-1), client.watched.length],
      [["+s2", "-s1"], numbered("s", 8).join(), 2],
    );
  });

  it("starts with all slices for more than 1,000 names", async (context) => {
    const { firstRequests } = await watching(context, ...numbered("s", 1001));
    assert.deepEqual(firstRequests, ["list endpointslices"]);
  });

  it("changes to all slices at a number of names that differs among speakers", async (context) => {
    const lists = [];
    for (const random of [0, 0.9]) {
      context.mock.method(Math, "random", () => random);
      const { client, add, listed } = await watching(context, ...numbered("s", 1000));
      await add("a");
      await add(...numbered("more", 250));
      lists.push([listed(), client.watched.length]);
    }
    assert.deepEqual(lists, [
      [["all"], 1],
      [["a", "more0", "all"], 1],
    ]);
  });

  it("divides long names among requests of under 6,000 bytes, and takes all slices for too many", async (context) => {
    const long = (count: number) => numbered("s".repeat(60), count);
    const { firstRequests, settled } = await watching(context, ...long(400));
    assert.deepEqual(firstRequests.join().match(/s{60}\d+/g), long(400));
    assert.ok(firstRequests.every((request) => encodeURIComponent(request).length < 6000));
    assert.deepEqual([firstRequests.length, settled], [6, ["listed"]]);
    const tooMany = await watching(context, ...long(500));
    assert.deepEqual(tooMany.firstRequests, ["list endpointslices"]);
  });

  it("passes changes on while a merge lists, and takes none back for the older list", async (context) => {
    const { client, put, add, take, versions } = await watching(context, ...numbered("first", 10));
    put("s0");
    for (const name of numbered("s", 7)) await add(name);
    await take();
    const release = holdAnswers(context, client);
    await add("s7");
    const changed = put("s0").metadata;
    put("s1");
    assert.deepEqual(await take(), ["+s0", "+s1"]);
    client.setLagging(true);
    release();
    assert.deepEqual([await take(), versions.get("s0")], [[], changed.resourceVersion]);
    client.setLagging(false);
    for (const name of ["s0", "s1"]) client.remove("endpointslices", name);
    assert.deepEqual((await take()).slice(-2), ["-s0", "-s1"]);
  });
});

describe("K8S-33: the watch of slices, when Services come in quick succession", () => {
  /** After one Service, so that the next begins a burst. */
  async function afterFirst(context: TestContext) {
    const time = new VirtualTime(context);
    const bench = await watching(context, "web");
    const create = (name: string) => bench.arrive(bench.newService(name));
    await create("first");
    assert.deepEqual([bench.listed(), bench.opened.mock.callCount()], [["first"], 1]);
    return { ...bench, time, create };
  }

  it("makes two lists and three watches for 40, has each slice at once, and then gets no other", async (context) => {
    const { client, time, create, put, take, listed, opened } = await afterFirst(context);
    for (const name of numbered("s", 39)) {
      await create(name);
      put(name);
      put("other");
      assert.deepEqual(await take(), [`+${name}`]);
      await time.pass(400);
    }
    await time.pass(7500);
    assert.deepEqual([listed(), opened.mock.callCount()], [[numbered("s", 39).join()], 3]);
    assert.deepEqual([await take(), client.watched.length, time.pending], [[], 3, 3]);
    assert.equal(opened.mock.calls[1]!.arguments[2].aborted, true);
  });

  it("makes one list and one watch by name for each of those that come a minute apart", async (context) => {
    const { time, create, listed, opened } = await afterFirst(context);
    for (const name of ["a", "b"]) await time.pass(60_000).then(() => create(name));
    assert.deepEqual([listed(), opened.mock.callCount()], [["a", "b"], 3]);
  });

  it("has a slice that came before its Service, unless it is gone or of another Service now", async (context) => {
    const { client, create, put, take, listed } = await afterFirst(context);
    put("a");
    await create("a");
    for (const name of ["b", "gone", "moved"]) put(name, "b");
    client.remove("endpointslices", "gone");
    put("moved", "other");
    await turns();
    await create("b");
    put("a", "other");
    client.remove("endpointslices", "b");
    assert.deepEqual([await take(), listed()], [["+a", "+b", "-a", "-b"], []]);
  });

  it("lists at once for a Service that may have older slices, and after 200 ms for one that shows none", async (context) => {
    const { time, newService, arrive, create, add, put, known, listed } = await afterFirst(context);
    const early = newService("early");
    put("old");
    await add("changed-type");
    await arrive(early);
    assert.deepEqual(listed(), ["changed-type", "early"]);
    await create("old");
    await time.pass(200);
    assert.deepEqual([listed(), [...known]], [["old"], ["old"]]);
    await create("next");
    assert.deepEqual(listed(), ["next"]);
  });

  it("lists within 30 s though Services keep coming", async (context) => {
    const { time, create, put, listed } = await afterFirst(context);
    for (const name of numbered("s", 10)) {
      put(name);
      await create(name);
      await time.pass(3000);
    }
    assert.equal(listed().length, 1);
  });

  it("goes back to names for a minute when other Services' changes cost more than lists", async (context) => {
    const { client, create, put, take, listed } = await afterFirst(context);
    put("a");
    await create("a");
    for (const name of numbered("other", 41)) put(name);
    await turns();
    await create("b");
    assert.deepEqual([listed(), await take(), client.watched.length], [["a", "b"], ["+a"], 4]);
  });

  it("lists at once if the watch of all changes fails", async (context) => {
    const { create, put, take, listed, opened } = await afterFirst(context);
    opened.mock.mockImplementationOnce(async function* () {
      yield await Promise.resolve({ type: "ERROR", object: { code: 410 } } as const);
    });
    put("a");
    await create("a");
    assert.deepEqual([listed(), await take()], [["a"], ["+a"]]);
  });

  it("loses no slice that comes or changes while its name moves to a watch of its own", async (context) => {
    const { client, time, create, put, take, opened, known } = await afterFirst(context);
    await create("a");
    const release = holdAnswers(context, client);
    await time.pass(200);
    put("a");
    put("b");
    await create("b");
    opened.mock.mockImplementationOnce(async function* () {
      yield await new Promise<never>(() => {});
    });
    release();
    await turns();
    put("a");
    await time.pass(7500);
    assert.deepEqual([await take(), known.size], [["+a", "+b"], 2]);
  });

  it("leaves no watch and no timer if it stops", async (context) => {
    const { client, time, watch, create } = await afterFirst(context);
    await create("a");
    watch.stop();
    await turns();
    assert.deepEqual([client.watched, time.pending], [[], 0]);
  });
});

describe("K8S-34: the watch of slices, when requests with many names fail", () => {
  const cut = () => Promise.reject(KubeApiError.unreachable("a", "b", new Error("cut")));
  const isLong = (request: string) => request.length > 200;

  async function starting(context: TestContext, intercept: InMemoryClient["intercept"]) {
    const time = new VirtualTime(context);
    context.mock.method(Math, "random", () => 0.5);
    const bench = await watching(context, ...numbered("service", 50));
    bench.put("service0");
    bench.settled.length = 0;
    bench.client.intercept = intercept;
    bench.watch.start();
    await time.pass(7000);
    return { ...bench, time };
  }

  for (const [how, tries] of [
    [414, 1],
    [431, 1],
    [502, 3],
    [503, 6],
    ["a cut", 3],
  ] as const) {
    it(`starts with all slices after ${how}, and tries names again after ever longer pauses`, async (context) => {
      const refuse = () => (how === "a cut" ? cut() : how);
      const bench = await starting(context, (request) => (isLong(request) ? refuse() : undefined));
      const { client, time, settled, take, listed, put } = bench;
      const failed = () => client.takeRequests().filter(isLong).length;
      assert.deepEqual([settled, failed(), await take()], [["listed"], tries, ["+service0"]]);
      await time.pass(1_500_000);
      assert.deepEqual([failed(), await take()], [tries, []]);
      put("other");
      client.intercept = () => undefined;
      await time.pass(600_000);
      assert.deepEqual([listed().length, await take()], [1, ["+other", "-other"]]);
      assert.equal(client.watched.length, 1);
    });
  }

  it("keeps the slices of a Service that comes while it goes back to names", async (context) => {
    const bench = await starting(context, (request) => (isLong(request) ? 414 : undefined));
    const { client, time, put, add, take } = bench;
    client.intercept = () => undefined;
    const release = holdAnswers(context, client);
    await time.pass(750_000);
    put("late");
    await add("late");
    release();
    assert.deepEqual([await take(), client.watched.length], [["+service0", "+late"], 2]);
  });

  it("takes all slices if only the watch is too long", async (context) => {
    const { time, opened, add, listed, client } = await starting(context, () => undefined);
    const accept = InMemoryClient.prototype.watch.bind(client);
    opened.mock.mockImplementation(async function* (ref, options, signal) {
      yield* options.labelSelector ? await cut() : accept(ref, options, signal);
    });
    await add("a", ...numbered("another-service", 20));
    await time.pass(5000);
    assert.deepEqual([listed().at(-1), client.watched.length], ["all", 1]);
  });

  for (const [what, intercept] of [
    ["an outage", cut],
    ["a busy server", (request: string) => (isLong(request) ? 429 : undefined)],
  ] as const) {
    it(`keeps the names through ${what}`, async (context) => {
      const { client, time, settled, listed } = await starting(context, intercept);
      client.intercept = () => undefined;
      await time.pass(30_000);
      assert.deepEqual([settled, listed().includes("all")], [["listed"], false]);
    });
  }
});

describe("K8S-27: the watch of slices, when it is interrupted", () => {
  const [first, later] = [numbered("first", 10), numbered("s", 7)];

  /** Seven watches are open: the next name gets the last one, and the name after it merges them. */
  async function nearlyFull(run: Run) {
    const time = new VirtualTime(run.context);
    const bench = await watching(run.context, ...first);
    for (const name of ["first0", ...later, "web", "web2", "we", "xweb"]) bench.put(name);
    for (const name of later.slice(0, 6)) await bench.add(name);
    run.intercept(bench.client, "list");
    const grow = async () => {
      for (const name of ["s6", "web", "web2"]) await bench.add(name).then(() => turns());
      await run.calm();
      await time.pass(5000);
      return [...bench.known].sort().join(" ");
    };
    return { ...bench, time, grow };
  }
  const all = "first0 s0 s1 s2 s3 s4 s5 s6 web web2";

  it("misses no name and no deletion that comes during a list", async (context) => {
    const known = await atEachAwait(context, async (run) => {
      const { client, add, grow } = await nearlyFull(run);
      run.interruptWith(() => {
        for (const name of ["s0", "s3", "first0"]) client.remove("endpointslices", name);
        return add("we");
      });
      return grow();
    });
    assert.equal(known, "s1 s2 s4 s5 s6 we web web2");
  });

  it("leaves no watch and no timer if it stops during a list", async (context) => {
    const left = await atEachAwait(context, async (run) => {
      const { client, time, watch, grow } = await nearlyFull(run);
      run.interruptWith(() => watch.stop());
      await grow();
      return [client.watched, time.pending];
    });
    assert.deepEqual(left, [[], 0]);
  });

  it("keeps the slices of replaced watches through a list that fails", async (context) => {
    const result = await failEachRequest(context, async (run) => {
      const { take, grow } = await nearlyFull(run);
      run.failure = () => apiRefusal(500);
      return [await grow(), (await take()).filter((change) => change.startsWith("-"))];
    });
    assert.deepEqual(result, [all, []]);
  });

  it("INS-13: says once that slices are unavailable, however often it starts", async (context) => {
    const { client, watch, settled } = await watching(context, "web");
    for (const status of [404, 404, 404, undefined]) {
      client.intercept = () => status;
      watch.start();
      await turns();
    }
    assert.deepEqual(settled, ["listed", "unavailable", "listed"]);
  });

  it("lists the first names again only after they have doubled", async (context) => {
    const { client, add, listed } = await watching(context, ...numbered("f", 4));
    for (const name of numbered("s", 8)) await add(name);
    assert.deepEqual([listed().at(-1)?.split(",").length, client.watched.length], [12, 1]);
  });

  it("keeps a slice whose new label another watch has shown first", async (context) => {
    const { client, add, take, known } = await watching(context, "web");
    await add("db");
    const metadata = { name: "web", namespace: "shop" };
    for (const name of ["web", "db", "web", "db"]) {
      client.put("endpointslices", { metadata: { ...metadata, labels: { [nameLabel]: name } } });
      await take();
    }
    assert.deepEqual([...known], ["web"]);
    client.remove("endpointslices", "web");
    assert.deepEqual(await take(), ["-web"]);
  });
});

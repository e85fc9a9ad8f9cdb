import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, describe, it, type TestContext } from "node:test";
import { gzipSync } from "node:zlib";
import { KubeApiError } from "./kube-api-error.ts";
import { KubeClient, resourcePath } from "./kube-client.ts";
import { MemoryApi } from "../../../test/support/memory-api.ts";
import { SteppedClock } from "../../../test/support/stepped-clock.ts";
import { type KubeConnection } from "./kube-config.ts";
import { KubeTransport } from "./kube-transport.ts";

const services = { group: "", version: "v1", plural: "services", namespace: "shop" };

interface Seen {
  line: string;
  headers: IncomingMessage["headers"];
  body: string;
}

describe("KubeClient", { timeout: 60_000 }, () => {
  let server: Server;
  let url: string;
  let client: KubeClient;
  let answers: { status: number; body: string; headers?: Record<string, string> }[];
  let seen: Seen[];

  beforeEach(async () => {
    answers = [];
    seen = [];
    server = createServer((request, response) => {
      let body = "";
      request.on("data", (chunk: Buffer) => (body += chunk.toString()));
      request.on("end", () => {
        seen.push({ line: `${request.method} ${request.url}`, headers: request.headers, body });
        const answer = answers.shift() ?? { status: 200, body: "{}" };
        response.writeHead(answer.status, answer.headers).end(answer.body);
      });
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    client = new KubeClient({ server: url, origin: "the test" });
  });

  afterEach(async () => {
    await client.close();
    server.close();
  });

  it("updates a status through its subresource", async () => {
    await client.update(services, "web", { metadata: { name: "web" } }, "status");
    assert.equal(seen[0]?.line, "PUT /api/v1/namespaces/shop/services/web/status");
    assert.equal(seen[0]?.headers["content-type"], "application/json");
    assert.equal(seen[0]?.headers.authorization, undefined);
  });

  it("CTL-6: what a program writes is filed by the program's name, the first word of its user agent", async () => {
    const controller = new KubeClient({ server: url, origin: "the test" }, "controller");
    await controller.update(services, "web", { metadata: { name: "web" } }, "status");
    await controller.close();
    assert.match(seen[0]?.headers["user-agent"] ?? "", /^controller\//);
  });

  it("names the patch format in the content type", async () => {
    await client.patch(services, "web", { a: 1 }, { type: "strategic" });
    const options = { type: "apply", fieldManager: "me", force: true } as const;
    await client.patch(services, "web", { a: 1 }, options);
    assert.equal(seen[0]?.headers["content-type"], "application/strategic-merge-patch+json");
    assert.equal(seen[1]?.headers["content-type"], "application/apply-patch+yaml");
    assert.match(seen[1]?.line ?? "", /\?fieldManager=me&force=true$/);
  });

  it("deletes with a grace period and only the object of that uid", async () => {
    await client.delete(services, "web", { gracePeriodSeconds: 0, uid: "u1" });
    const body: unknown = JSON.parse(seen[0]?.body ?? "");
    assert.deepEqual(body, { gracePeriodSeconds: 0, preconditions: { uid: "u1" } });
  });

  it("after a 401 it reads the token again and tries once more", async () => {
    let token = "old";
    const renewed: boolean[] = [];
    const withToken = new KubeClient({
      server: url,
      origin: "the test",
      token: (options) => {
        if (options?.renew === true) token = "new";
        renewed.push(options?.renew === true);
        return token;
      },
    });
    answers.push({ status: 401, body: "" });
    await withToken.get(services, "web");
    await withToken.close();
    assert.deepEqual(
      seen.map((request) => request.headers.authorization),
      ["Bearer old", "Bearer new"],
    );
  });

  const later = { body: "busy", headers: { "retry-after": "0" } };

  it("what the server puts off it is asked again, a write with its body", async () => {
    answers.push({ status: 429, ...later }, { status: 503, ...later });
    await client.create(services, { metadata: { name: "web" } });
    assert.equal(seen.length, 3);
    assert.deepEqual(
      new Set(seen.map(({ body }) => body)),
      new Set(['{"metadata":{"name":"web"}}']),
    );
  });

  it("a watch that is put off opens after the pause", async () => {
    answers.push({ status: 429, ...later });
    let opened = 0;
    const options = { resourceVersion: "5", onOpen: () => opened++ };
    const events = client.watch(services, options, new AbortController().signal);
    assert.equal((await events.next()).done, true);
    assert.deepEqual([seen.length, opened], [2, 1]);
  });

  it("a server that always asks to repeat a request gets ten, and the error has its last answer", async () => {
    for (let answer = 0; answer < 20; answer++) answers.push({ status: 429, ...later });
    await assert.rejects(client.list(services), { status: 429, message: /busy/ });
    assert.equal(seen.length, 10);
  });

  it("a request that waits for its turn ends with the client", async () => {
    answers.push({ status: 429, body: "", headers: { "retry-after": "100" } });
    const waiting = client.list(services);
    await once(server, "request");
    await client.close();
    await assert.rejects(waiting, KubeApiError);
  });

  it("reports that a server which was away accepts requests again, but not if it was always available", async () => {
    let returns = 0;
    client.awaitReturn(() => returns++);
    await once(server, "request");
    answers.push({ status: 500, body: "starting" });
    const end = client.awaitReturn(() => assert.fail("it was told not to"));
    end();
    await new Promise<void>((resolve) => void client.awaitReturn(resolve));
    assert.equal(returns, 1);
    assert.deepEqual(new Set(seen.map(({ line }) => line)), new Set(["GET /readyz"]));
    assert.equal(seen.length, 3);
  });

  const refusals: [number, string][] = [
    [401, "ERR_KUBE_UNAUTHORIZED"],
    [403, "ERR_KUBE_FORBIDDEN"],
    [404, "ERR_KUBE_NOT_FOUND"],
    [409, "ERR_KUBE_CONFLICT"],
    [410, "ERR_KUBE_GONE"],
    [503, "ERR_KUBE_SERVER"],
  ];
  for (const [status, code] of refusals) {
    it(`a ${status} is a KubeApiError with code ${code} that says what the server said`, async () => {
      const body = JSON.stringify({ kind: "Status", reason: "Why", message: "because" });
      answers.push({ status, body });
      await assert.rejects(client.get(services, "web"), (error) => {
        assert.ok(error instanceof KubeApiError);
        assert.deepEqual([error.code, error.status, error.reason], [code, status, "Why"]);
        assert.match(error.message, /^GET \/api\/v1\/namespaces\/shop\/services\/web: .*because/);
        return true;
      });
    });
  }

  it("if nothing listens at the address, the error names the address, its origin, and the fix", async () => {
    const nowhere = new KubeClient({ server: "http://127.0.0.1:1", origin: 'context "lab" of /k' });
    await assert.rejects(nowhere.list(services), (error) => {
      assert.ok(error instanceof KubeApiError);
      assert.equal(error.code, "ERR_KUBE_UNREACHABLE");
      assert.match(error.message, /http:\/\/127\.0\.0\.1:1 .*refused.*context "lab" of \/k.*check/);
      return true;
    });
    await nowhere.close();
  });

  it("an answer that is no list of objects is an error, not a crash nor an empty list", async () => {
    const others = ["<html>", "null", "[]", '{"status":"ok"}', '{"items":{}}', '{"items":[{}]}'];
    for (const body of others) {
      answers.push({ status: 200, body });
      await assert.rejects(client.list(services), { code: "ERR_KUBE_BAD_ANSWER" }, body);
    }
    answers.push({ status: 200, body: '{"items":null}' });
    assert.deepEqual((await client.list(services)).items, []);
  });

  it("keeps the path of a server behind a proxy", async () => {
    answers.push({ status: 200, body: '{"items":[]}' });
    const proxied = new KubeClient({ server: `${url}/k8s/clusters/c1/`, origin: "the test" });
    await proxied.list({ group: "apps", version: "v1", plural: "deployments" }, { limit: 5 });
    await proxied.close();
    assert.equal(seen[0]?.line, "GET /k8s/clusters/c1/apis/apps/v1/deployments?limit=5");
  });

  it("quotes names in paths", () => {
    assert.equal(
      resourcePath(services, "a/b", "status"),
      "/api/v1/namespaces/shop/services/a%2Fb/status",
    );
  });
});

const path = "/api/v1/namespaces/shop/services";
const hint = "(is this address a Kubernetes API server?)";
const never = new Promise<never>(() => {});
const event = { type: "ADDED", object: { metadata: { name: "web" } } };

/** A client in simulated time, whose requests get these answers, and then an empty object. */
function scripted(
  context: TestContext,
  answers: ReturnType<MemoryApi["answer"]>[] = [],
  connection: Partial<KubeConnection> = {},
) {
  const clock = new SteppedClock(context);
  const api = new MemoryApi(context);
  api.answer = () => answers.shift() ?? ok("{}");
  const client = new KubeClient({
    server: "https://127.0.0.1:1",
    origin: "the test",
    ...connection,
  });
  const watched = (options = {}, signal = new AbortController().signal) =>
    allOf(client.watch(services, { resourceVersion: "7", ...options }, signal));
  return { clock, api, client, watched };
}

const ok = (body: string | Iterable<Buffer>) => ({ status: 200, body });
const retryAfter = (seconds: string, status = 429) => ({
  status,
  headers: { "retry-after": seconds },
});

async function allOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

function* cutAfter(text: string): Generator<Buffer> {
  yield Buffer.from(text);
  throw new Error("half a body");
}

describe("the requests of a KubeClient", { timeout: 60_000 }, () => {
  it("have the method, path, type and body of their verb", async (context) => {
    const { api, client } = scripted(context);
    await client.get(services, "web");
    await client.getPath("/version");
    await client.create(services, { a: 1 }, { dryRun: "All" });
    await client.post(services, "web", "token", { a: 2 });
    await client.patch(services, "web", { a: 3 }, { type: "merge", subresource: "status" });
    await client.patch(services, "web", [], { type: "json" });
    await client.delete(services, "web");
    assert.deepEqual(
      api.requests.map(({ call }) => [
        call.method,
        call.path,
        call.headers["content-type"],
        call.body,
      ]),
      [
        ["GET", `${path}/web`, undefined, undefined],
        ["GET", "/version", undefined, undefined],
        ["POST", `${path}?dryRun=All`, "application/json", '{"a":1}'],
        ["POST", `${path}/web/token`, "application/json", '{"a":2}'],
        ["PATCH", `${path}/web/status`, "application/merge-patch+json", '{"a":3}'],
        ["PATCH", `${path}/web`, "application/json-patch+json", "[]"],
        ["DELETE", `${path}/web`, "application/json", "{}"],
      ],
    );
  });

  it("are repeated sooner than asked, twice, while the server fills the cache of one of our kinds", async (context) => {
    const filling = { ...retryAfter("1"), body: "storage is (re)initializing" };
    const { api, client, clock } = scripted(
      context,
      Array.from({ length: 6 }, () => filling),
    );
    for (const group of ["metallb.io", "apps"])
      void client.get({ ...services, group }, "x").catch(() => {});
    await clock.pass(999);
    assert.deepEqual(
      api.requests.map(({ call }) => call.path.split("/")[2]),
      ["metallb.io", "apps", "metallb.io", "metallb.io"],
    );
  });

  it("K8S-22: have the headers of the connection, and only lists may be compressed", async (context) => {
    const headers = { "impersonate-user": "bob" };
    const { api, client } = scripted(context, [ok('{"items":[]}')], { headers, token: () => "t" });
    await client.list(services);
    await client.get(services, "web");
    const usual = { ...headers, accept: "application/json", "user-agent": "metallb-ts" };
    assert.deepEqual(
      api.requests.map(({ call }) => [call.headers, call.isStream]),
      [
        [{ ...usual, authorization: "Bearer t", "accept-encoding": "gzip" }, false],
        [{ ...usual, authorization: "Bearer t" }, false],
      ],
    );
  });

  it("K8S-10: wait for the Lease if they store something", async (context) => {
    const { client } = scripted(context);
    let asked = 0;
    const { signal } = new AbortController();
    const limited = client.limitedBy({ signal, untilWritable: () => void asked++ });
    const counts = [];
    await limited.get(services, "web");
    counts.push(asked);
    for (const group of ["authentication.k8s.io", "authorization.k8s.io", "apps"]) {
      await limited.create({ group, version: "v1", plural: "things" }, {});
      counts.push(asked);
    }
    await limited.create({ group: "apis", version: "authorization.k8s.io", plural: "things" }, {});
    assert.deepEqual([...counts, asked], [0, 0, 0, 1, 2]);
  });

  it("are repeated after a 401 only once, and only if there are credentials to read again", async (context) => {
    const doubts = context.mock.method(KubeTransport.prototype, "doubtCertificates");
    const { api, client } = scripted(context, [401, 401, 401, 403], { certificates: () => ({}) });
    await assert.rejects(client.get(services, "web"), { status: 401 });
    assert.deepEqual([api.requests.length, doubts.mock.callCount()], [2, 1]);
    await assert.rejects(api.client.get(services, "web"), { status: 401 });
    await assert.rejects(client.get(services, "web"), { status: 403 });
    assert.equal(api.requests.length, 4);
  });

  it("are repeated up to a quarter later than the server asks, for at most two minutes", async (context) => {
    context.mock.method(Math, "random", () => 0.5);
    const { api, client, clock } = scripted(context, [retryAfter("8"), retryAfter("120", 500)]);
    await clock.timed(client.get(services, "web"), 200_000);
    assert.deepEqual(
      api.requests.map(({ atMs }) => atMs),
      [0, 9000, 144_000],
    );
  });

  it("are sent ten times at most, however often the server asks for another try", async (context) => {
    const { api, client, clock } = scripted(context, Array(10).fill(retryAfter("1")));
    await assert.rejects(clock.timed(client.get(services, "web"), 60_000), { status: 429 });
    assert.equal(api.requests.length, 10);
  });

  it("fail at once after another status, a longer pause or one that is no number of seconds", async (context) => {
    const pauses = ["121", "1.5", "x1", "1x", ""].map((seconds) => retryAfter(seconds));
    const answers = [retryAfter("1", 499), retryAfter("1", 300), { status: 503 }, ...pauses];
    const { client, clock } = scripted(context, [...answers]);
    for (const { status } of answers)
      await assert.rejects(clock.timed(client.get(services, "web"), 0), { status });
  });

  it("end their pause with their signal, or with the client", async (context) => {
    const { client, clock } = scripted(context, [retryAfter("100"), retryAfter("100")]);
    const term = new AbortController();
    const limited = client.limitedBy({ signal: term.signal }).get(services, "web");
    const plain = client.get(services, "web");
    await clock.pass(1000);
    term.abort(new Error("lost"));
    await assert.rejects(clock.timed(limited, 0), /lost/);
    await client.close();
    await assert.rejects(clock.timed(plain, 0), { code: "ERR_KUBE_UNREACHABLE" });
  });
});

describe("the answers of a KubeClient", { timeout: 60_000 }, () => {
  it("a list has its version and the token of the next page, if there are any", async (context) => {
    const metadata = [
      "",
      ',"metadata":{"resourceVersion":"7","continue":""}',
      ',"metadata":{"continue":"c"}',
    ];
    const bodies = metadata.map((text) => ok(`{"items":[]${text}}`));
    const { client } = scripted(context, bodies);
    assert.deepEqual(await Promise.all(metadata.map(() => client.list(services))), [
      { items: [], resourceVersion: "" },
      { items: [], resourceVersion: "7" },
      { items: [], resourceVersion: "", continue: "c" },
    ]);
  });

  it("K8S-22: a list that the server has compressed is unpacked", async (context) => {
    const items = [{ metadata: { name: "a" } }];
    const body = [gzipSync(JSON.stringify({ items }))];
    const { client } = scripted(context, [
      { ...ok(body), headers: { "content-encoding": "gzip" } },
    ]);
    assert.deepEqual((await client.list(services)).items, items);
  });

  it("pages have 500 objects, and each continues the one before with the same selector", async (context) => {
    const page = (name: string, metadata: object) =>
      ok(JSON.stringify({ metadata, items: [{ metadata: { name } }] }));
    const { api, client } = scripted(context, [page("a", { continue: "c" }), page("b", {})]);
    assert.deepEqual(await allOf(client.pages(services, { labelSelector: "x" })), [
      [{ metadata: { name: "a" } }],
      [{ metadata: { name: "b" } }],
    ]);
    const query = { limit: "500", labelSelector: "x" };
    assert.deepEqual(
      api.requests.map((request) => request.query),
      [query, { ...query, continue: "c" }],
    );
  });

  it("ST-2: lists and watches keep all digits under the keys that are named", async (context) => {
    const object = '{"metadata":{"name":"a"},"free":9223372036854775807}';
    const answers = [ok(`{"items":[${object}]}`), ok(`{"type":"ADDED","object":${object}}\n`)];
    const { client, watched } = scripted(context, answers);
    const options = { exactKeys: new Set(["free"]) };
    const exact = { metadata: { name: "a" }, free: 9223372036854775807n };
    assert.deepEqual((await client.list(services, options)).items, [exact]);
    assert.deepEqual(await watched(options), [{ type: "ADDED", object: exact }]);
  });

  it("what another kind of server says is quoted with 80 characters", async (context) => {
    const mixed = '{"items":[{"metadata":{"name":"a"}},null]}';
    const { client } = scripted(context, [ok("x".repeat(81)), ok("<html>"), ok(mixed)]);
    await assert.rejects(client.get(services, "web"), {
      message: `GET ${path}/web: the answer is not JSON: "${"x".repeat(80)}" ${hint}`,
      code: "ERR_KUBE_BAD_ANSWER",
      status: 0,
      reason: "",
    });
    await assert.rejects(client.list(services), /the answer is not JSON: "<html>"/);
    await assert.rejects(client.list(services), /the answer is no list of objects: "\{/);
  });

  it("a body that breaks off is a failure of the network, but a refusal stays one", async (context) => {
    const answers = [200, 200, 200, 404].map((status) => ({ status, body: cutAfter("{") }));
    const { client, watched } = scripted(context, answers);
    const cut = { code: "ERR_KUBE_UNREACHABLE", message: /half a body/ };
    await assert.rejects(client.get(services, "web"), cut);
    await assert.rejects(client.list(services), cut);
    await assert.rejects(watched(), cut);
    await assert.rejects(client.get(services, "web"), { message: /404 no reason given$/ });
  });
});

describe("the watches of a KubeClient", { timeout: 60_000 }, () => {
  for (const [usesHttp2, timeouts] of [
    [true, [undefined, "5", "300"]],
    [false, ["9", "5", "9"]],
  ] as const) {
    it(`K8S-24: ${usesHttp2 ? "with PINGs last as long as asked" : "without PINGs last 9 s at most"}`, async (context) => {
      const { api, watched } = scripted(context, [], { usesHttp2 });
      for (const timeoutSeconds of [undefined, 5, 300]) await watched({ timeoutSeconds });
      assert.deepEqual(
        api.requests.map(({ query }) => query["timeoutSeconds"]),
        timeouts,
      );
      const { call } = api.requests[1]!;
      const query = "resourceVersion=7&timeoutSeconds=5&watch=true&allowWatchBookmarks=true";
      assert.deepEqual([call.method, call.path, call.isStream], ["GET", `${path}?${query}`, true]);
    });
  }

  it("end with an error at a line that is no event", async (context) => {
    const lines = ["<html>", "null", '{"type":"ADDED"}', '{"object":{}}'];
    const { watched } = scripted(
      context,
      lines.map((line) => ok(`${line}\n`)),
    );
    for (const line of lines)
      await assert.rejects(watched(), { code: "ERR_KUBE_BAD_ANSWER" }, line);
  });

  it("throw the reason of their signal, also if the stream ends in good order", async (context) => {
    const { watched } = scripted(context);
    const ending = new AbortController();
    const onOpen = () => ending.abort(new Error("enough"));
    await assert.rejects(watched({ onOpen }, ending.signal), /^Error: enough$/);
  });

  it("K8S-21: give the event loop a turn after every 2 ms of events", async (context) => {
    const { client, clock } = scripted(context, [ok(`${JSON.stringify(event)}\n`.repeat(5))]);
    const order: string[] = [];
    clock.nowMs = 1000;
    const { signal } = new AbortController();
    for await (const _ of client.watch(services, { resourceVersion: "7" }, signal)) {
      if (order.at(-1) !== "event") setImmediate(() => order.push("turn"));
      order.push("event");
      clock.nowMs++;
    }
    assert.equal(order.join(" "), "event event turn event event turn event");
  });
});

describe("the readiness of the API server", { timeout: 60_000 }, () => {
  it("is explained by the first three checks that fail, or by the failure of the request", async (context) => {
    const body = "[+]ping ok\n[-]etcd failed\nsee [-]quoted\n[-]log failed\n[-]rbac no\n[-]more no";
    const answers = [ok("ok"), { status: 500, body }, 403, new Error("cut"), never];
    const { api, client } = scripted(context, answers);
    const url = "https://127.0.0.1:1/readyz";
    const ask = () => client.askReadiness(60_000);
    assert.deepEqual(await ask(), { status: 200, failed: [] });
    assert.deepEqual(await ask(), {
      status: 500,
      failed: ["etcd", "log", "rbac", "more"],
      error: `${url} answers 500, etcd, log, rbac`,
    });
    assert.equal((await ask()).error, `${url} answers 403`);
    assert.match(JSON.stringify(await ask()), /"cannot reach .*\(cut\).*"code":""/);
    context.mock.method(AbortSignal, "timeout", () => AbortSignal.abort());
    assert.deepEqual(await ask(), {
      status: 0,
      failed: [],
      error: `${url} gives no answer in time`,
    });
    assert.equal(api.requests[0]?.line, "GET /readyz");
  });

  it("counts as available unless it is busy, broken or away", async (context) => {
    const answers = [200, 403, 499, 429, 500, new Error("cut"), ok(cutAfter("o"))];
    const { api, client } = scripted(context, [...answers]);
    const found = await Promise.all(answers.map(() => client.isAvailable()));
    assert.deepEqual(found, [true, true, true, false, false, false, false]);
    assert.equal(api.requests[0]?.line, "GET /readyz");
  });

  it("is asked about once a second for all who wait, and no longer when it has returned", async (context) => {
    context.mock.method(Math, "random", () => 0.5);
    const { api, client, clock } = scripted(context, [200, 503, 503, 200, 503]);
    const returns: number[] = [];
    for (const _ of [1, 2]) client.awaitReturn(() => returns.push(clock.nowMs));
    assert.equal(clock.holdsProcess, false);
    await clock.pass(10_000);
    assert.deepEqual([returns, api.requests.length, clock.pendingMs], [[3000, 3000], 4, []]);
    client.awaitReturn(() => returns.push(clock.nowMs));
    await clock.pass(10_000);
    assert.deepEqual(returns, [3000, 3000, 11_500]);
  });
});

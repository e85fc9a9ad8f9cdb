import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { readText } from "./http-call.ts";
import { KubeTransport } from "./kube-transport.ts";

describe("KubeTransport", { timeout: 60_000 }, () => {
  let server: Server;
  let transport: KubeTransport;
  const get = { method: "GET", path: "/", headers: {} };

  async function serve(
    listener: RequestListener,
    host = "127.0.0.1",
    maxSilenceMs?: number,
  ): Promise<void> {
    server = createServer(listener).listen(0, host);
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const name = host.includes(":") ? `[${host}]` : host;
    transport = new KubeTransport(
      { server: `http://${name}:${port}`, origin: "the test" },
      maxSilenceMs,
    );
  }

  afterEach(async () => {
    transport.close();
    server.closeAllConnections();
    await new Promise((closed) => server.close(closed));
  });

  it("sends requests one after the other over one connection", async () => {
    const ports = new Set<number | undefined>();
    await serve((request, response) => {
      ports.add(request.socket.remotePort);
      response.end("yes");
    });
    for (let request = 0; request < 3; request++) {
      assert.equal(await readText(await transport.send(get)), "yes");
    }
    assert.equal(ports.size, 1);
  });

  it("sends the length of a body in bytes, for a DELETE too", async () => {
    const lengths: (string | undefined)[] = [];
    await serve((request, response) => {
      lengths.push(request.headers["content-length"]);
      request.resume().on("end", () => response.end());
    });
    for (const method of ["PUT", "DELETE"]) {
      await readText(await transport.send({ ...get, method, body: "ü" }));
    }
    assert.deepEqual(lengths, ["2", "2"]);
  });

  it("an abort ends a waiting request, and one whose answer streams", async () => {
    let isStreaming = false;
    await serve((_, response) => {
      if (isStreaming) response.write("begun");
    });
    const waiting = new AbortController();
    const sent = transport.send({ ...get, signal: waiting.signal });
    waiting.abort();
    await assert.rejects(sent, { name: "AbortError" });
    isStreaming = true;
    const streaming = new AbortController();
    const answer = await transport.send({ ...get, isStream: true, signal: streaming.signal });
    await once(answer as IncomingMessage, "readable");
    streaming.abort();
    await assert.rejects(readText(answer));
  });

  it("a body that breaks off is an error, not a short text", async () => {
    await serve((_, response) => {
      response.writeHead(200, { "content-length": "100" });
      response.write("half", () => response.destroy());
    });
    const answer = await transport.send(get);
    await assert.rejects(readText(answer), { code: "ECONNRESET" });
  });

  it("reaches a server by its IPv6 address", async () => {
    await serve((_, response) => response.end("six"), "::1");
    assert.equal(await readText(await transport.send(get)), "six");
  });

  it("reaches the available server if several have one name", async (context) => {
    await serve((_, response) => response.end("yes"));
    const { port } = server.address() as AddressInfo;
    const servers = ["127.0.0.2", "127.0.0.3", "127.0.0.1"].map((address) => ({
      address,
      family: 4,
    }));
    type Callback = (error: null, found: typeof servers) => void;
    const find = (_name: string, _options: unknown, callback: Callback) => callback(null, servers);
    const lookup = context.mock.method(dns, "lookup", find as never);
    transport = new KubeTransport({ server: `http://api.test:${port}`, origin: "the test" });
    assert.equal(await readText(await transport.send(get)), "yes");
    assert.equal(lookup.mock.callCount(), 1);
  });

  it("close() cuts what is in flight", async () => {
    await serve(() => transport.close());
    await assert.rejects(transport.send(get), { code: "ECONNRESET" });
  });

  for (const isStream of [true, false]) {
    it(`K8S-24: gives up a silent ${isStream ? "watch" : "idle connection"}, and with it the other idle ones`, async () => {
      const [ports, dead] = [new Set<unknown>(), new Set<unknown>()];
      const listener: RequestListener = ({ socket: { remotePort } }, response) => {
        ports.add(remotePort);
        if (!dead.has(remotePort)) response.end("yes");
        else if (isStream) response.flushHeaders();
      };
      await serve(listener, "127.0.0.1", 100);
      await Promise.all([1, 2, 3].map(() => transport.send(get).then(readText)));
      await nextTurn();
      for (const port of ports) dead.add(port);
      const silent = transport.send({ ...get, isStream }).then(readText);
      await assert.rejects(silent, { code: "ERR_KUBE_SILENT" });
      assert.equal(await readText(await transport.send(get)), "yes");
    });
  }

  it("K8S-24: a pause of this process is no silence of the server", async () => {
    let watch!: ServerResponse;
    await serve((_, response) => (watch = response).flushHeaders(), "127.0.0.1", 500);
    const body = readText(await transport.send({ ...get, isStream: true }));
    await nextTurn();
    watch.end("news");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
    assert.equal(await body, "news");
  });

  it("K8S-10: asks whether a request may leave when the connection is ready", async () => {
    const methods: unknown[] = [];
    await serve(({ method }, response) => response.end(String(methods.push(method))));
    const [term, connected] = [new AbortController(), once(server, "connection")];
    const untilAllowed = () => connected.then(() => term.abort());
    const write = { ...get, method: "PUT", body: "{}", signal: term.signal, untilAllowed };
    await assert.rejects(transport.send(write), { name: "AbortError" });
    await readText(await transport.send(get));
    assert.deepEqual(methods, ["GET"]);
  });
});

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import type { TLSSocket } from "node:tls";
import { eventually } from "../../../test/support/eventually.ts";
import { makeSelfSigned } from "../../platform/tls/certificates.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { NodeChecks } from "./server-check.ts";
import type { PodSettings } from "./settings.ts";

const [own, address] = [parseAddress("127.0.0.1")!, parseAddress("127.0.0.2")!];
const pair = await makeSelfSigned({ commonName: "api", dnsNames: ["api"], days: 1 });

/** `status` gets whether the client has shown a certificate. */
async function node(
  context: TestContext,
  status: (hasCertificate: boolean) => number,
  more: Partial<PodSettings> = {},
) {
  const server = createServer(
    { ...pair, requestCert: true, rejectUnauthorized: false },
    ({ socket }, reply) => {
      const hasCertificate = (socket as TLSSocket).getPeerX509Certificate() !== undefined;
      reply.writeHead(status(hasCertificate), { date: new Date(5000).toUTCString() }).end();
    },
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const settings = { addresses: [address], apiPort: port, checkPorts: [], ...more } as PodSettings;
  const checks = new NodeChecks(settings, own, () => {});
  const stop = () => server.close().closeAllConnections();
  context.after(() => (checks.close(), stop()));
  // The time limit of 1 s may pass on a busy machine.
  const check = (isOwner = false) =>
    eventually(
      () => checks.check(isOwner),
      ({ answer }) => answer.kind !== "silent",
    );
  const statusNow = async () => ((await check()).answer as { status?: number }).status;
  return { checks, check, statusNow, stop, port };
}

describe("the checks of a node's API server", () => {
  it("CP-18: show the client certificate only to a server that refuses them without", async (context) => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "client-"));
    const path = join(directory.path, "pem");
    writeFileSync(path, pair.cert + pair.key);
    let wantsCertificate = false;
    const clientCertificate = { cert: path, key: path };
    const { statusNow } = await node(context, (has) => (has === wantsCertificate ? 200 : 401), {
      clientCertificate,
    });
    for (wantsCertificate of [false, true, true, false]) assert.equal(await statusNow(), 200);
  });

  it("CP-18: name the error of a client certificate, and nothing of its content", async (context) => {
    for (const [path, error] of [
      ["/nowhere", "ENOENT"],
      [import.meta.filename, "ERR_OSSL_PEM_NO_START_LINE"],
    ] as const) {
      const { checks, statusNow } = await node(context, () => 401, {
        clientCertificate: { cert: path, key: path },
      });
      assert.deepEqual([await statusNow(), checks.credentialsError], [401, error]);
    }
  });

  it("CP-11, CP-18: find a server that misses the address, its certificate and its clock, and its end", async (context) => {
    const { checks, check, stop } = await node(context, () => 200);
    const { answer, servesAddress } = await check(true);
    assert.ok(answer.kind === "answer");
    const { fromMs, toMs, hasAddress } = answer.certificate;
    assert.deepEqual(
      [servesAddress, answer.dateMs, hasAddress, fromMs < Date.now(), toMs > Date.now()],
      [false, 5000, false, true, true],
    );
    await eventually(check, ({ boundTo }) => boundTo === "127.0.0.1");
    assert.equal(await checks.reaches([own, address]), false);
    await eventually(() => checks.reaches([own]), Boolean);
    stop();
    assert.equal((await check()).answer.kind, "refused");
  });

  it("CP-18: try each named port, and a standby knows one that misses the address", async (context) => {
    const [open, closed] = [await node(context, () => 200), await node(context, () => 200)];
    const checkPorts = [open.port, closed.port];
    const atOwn = await node(context, () => 200, { checkPorts, addresses: [own] });
    const elsewhere = await node(context, () => 200, { checkPorts });
    closed.stop();
    for (const [{ check }, expected] of [
      [atOwn, [closed.port]],
      [elsewhere, checkPorts],
    ] as const)
      await eventually(async () => assert.deepEqual((await check()).closedPorts, expected));
  });
});

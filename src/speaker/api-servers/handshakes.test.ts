/** The checks against real TLS servers on loopback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { it, type TestContext } from "node:test";
import { createSecureContext } from "node:tls";
import { KubeClient } from "../../platform/kube/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import {
  type KeyPair,
  makeCertificateAuthority,
  makeServerCertificate,
} from "../../platform/tls/index.ts";
import { ServerChecks } from "./server-checks.ts";

const [name, ip] = ["kubernetes.default.svc", "192.0.2.9"];
const authority = (commonName: string) =>
  makeCertificateAuthority({ commonName, dnsNames: [], days: 9 });
const [ca, otherCa] = [await authority("cluster"), await authority("other")];
const issued = (dnsNames = [name, ip], days = 1, by = ca) =>
  makeServerCertificate(by, { commonName: "api", dnsNames, days });

/** Two rounds on a server with these certificates, beside a good one. Without certificates nothing listens. */
async function checked(context: TestContext, byName?: KeyPair, byAddress = byName) {
  const tokens = new Set<unknown>();
  const listen = async (address: string, named: KeyPair, unnamed: KeyPair) => {
    const server = createServer(
      { ...unnamed, SNICallback: (_, use) => use(null, createSecureContext(named)) },
      ({ headers }, answer) => {
        if (address === "127.0.0.1") tokens.add(headers.authorization);
        answer.end();
      },
    );
    await once(server.listen(0, address), "listening");
    context.after(() => server.close().closeAllConnections());
    return { address, port: (server.address() as AddressInfo).port };
  };
  const pair = await issued();
  const good = await listen("127.0.0.2", pair, pair);
  const tried = byName
    ? await listen("127.0.0.1", byName, byAddress!)
    : { ...good, address: "127.0.0.3" };
  const connection = {
    server: "https://api",
    origin: "test",
    token: () => "own",
    certificates: () => ({ ca: ca.cert }),
  };
  // The checks must not fail on a busy machine.
  context.mock.method(AbortSignal, "timeout", () => context.signal);
  const checks = new ServerChecks(new KubeClient(connection), { warn() {} } as unknown as Logger);
  context.after(() => checks.close());
  for (const _ of [1, 2]) await checks.round([tried, good], new Set([tried.address, good.address]));
  return [checks.servers[0]!.cause, checks.certificatesFor(ip).get(tried.address), [...tokens]];
}

it("CP-2: a server with a bad certificate is left out with the cause, and gets no token", async (context) => {
  context.mock.timers.enable({ apis: ["Date"], now: Date.now() + 86_400_000 });
  const early = await issued();
  context.mock.timers.reset();
  for (const [cause, pair] of [
    ["expired", await issued(undefined, -0.01)],
    ["not-yet-valid", early],
    ["other-authority", await issued(undefined, 1, otherCa)],
  ] as const)
    assert.deepEqual(await checked(context, pair), [cause, cause, []]);
  assert.deepEqual(await checked(context, await issued([ip])), ["lacks-name", undefined, []]);
});

it("CP-2: the Service's address counts in the certificate that a client without SNI gets", async (context) => {
  const [full, bare] = [await issued(), await issued([name, "192.0.2.90"])];
  assert.deepEqual(await checked(context, full, bare), [
    undefined,
    "lacks-address",
    ["Bearer own"],
  ]);
  assert.deepEqual(await checked(context, bare, full), [undefined, undefined, ["Bearer own"]]);
});

it("CP-2: a server that listens only at another address is left out", async (context) => {
  assert.deepEqual(await checked(context), ["refused", undefined, []]);
});

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import type { TLSSocket } from "node:tls";
import {
  type Authority,
  makeAuthority,
  makeServerCertificate,
} from "../../../tools/realkube/certificates.ts";
import { KubeApiError } from "./kube-api-error.ts";
import { KubeClient } from "./kube-client.ts";
import type { Certificates, KubeConnection } from "./kube-config.ts";
import { whyNot } from "../../../test/support/needs.ts";

const namespaces = { group: "", version: "v1", plural: "namespaces" };

describe("KubeClient over TLS", { skip: whyNot("openssl") }, () => {
  let directory: string;
  let authority: Authority;
  let server: Server;
  let connection: KubeConnection;
  /** The common name in the certificate of the last client; "" if it had none. */
  let shownName: string;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), "kube-tls-"));
    authority = await makeAuthority(directory);
    const names = ["DNS:kubernetes.default.svc", "IP:127.0.0.1"];
    const own = await makeServerCertificate(authority, directory, "apiserver", names);
    const options = {
      cert: readFileSync(own.certificate),
      key: readFileSync(own.key),
      requestCert: true,
      rejectUnauthorized: false,
    };
    server = createServer(options, (request, response) => {
      shownName = String((request.socket as TLSSocket).getPeerCertificate().subject?.CN ?? "");
      response.end('{"metadata": {"resourceVersion": "7"}, "items": []}');
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    connection = {
      server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
      origin: "the test",
    };
  });

  after(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });

  async function listWith(more: Partial<KubeConnection>): Promise<string> {
    const client = new KubeClient({ ...connection, ...more });
    try {
      return (await client.list(namespaces)).resourceVersion;
    } finally {
      await client.close();
    }
  }
  const ca = (): string => readFileSync(authority.certificate, "utf8");
  const trusting = { certificates: () => ({ ca: ca() }) };

  it("trusts the authority that it was given, and shows no certificate of its own", async () => {
    assert.equal(await listWith(trusting), "7");
    assert.equal(shownName, "");
  });

  it("trusts what it was given, also what another authority has signed, as an intermediate one", async () => {
    const own = readFileSync(join(directory, "apiserver.crt"), "utf8");
    assert.equal(await listWith({ certificates: () => ({ ca: own }) }), "7");
  });

  it("takes up a renewed authority after a refusal, and keeps what serves while cert and key do not fit", async () => {
    const other = await makeAuthority(mkdtempSync(join(directory, "other-")));
    const alice = await makeServerCertificate(authority, directory, "bob", ["DNS:bob"]);
    const cert = readFileSync(alice.certificate, "utf8");
    let now: Certificates = { ca: readFileSync(other.certificate, "utf8") };
    const client = new KubeClient({ ...connection, certificates: () => now });
    await assert.rejects(client.list(namespaces), KubeApiError);
    now = { ca: ca(), cert, key: readFileSync(alice.key, "utf8") };
    assert.equal((await client.list(namespaces)).resourceVersion, "7");
    now = { ...now, key: readFileSync(authority.key, "utf8") };
    assert.equal((await client.list(namespaces)).resourceVersion, "7");
    assert.equal(shownName, "bob");
    await client.close();
  });

  it("refuses a server of an unknown authority, and names the server and the origin of its address", async () => {
    await assert.rejects(listWith({}), (error) => {
      assert.ok(error instanceof KubeApiError);
      assert.ok(error.message.includes(connection.server), error.message);
      assert.match(error.message, /the test/);
      return true;
    });
  });

  it("shows the client certificate of its kubeconfig", async () => {
    const made = await makeServerCertificate(authority, directory, "alice", ["DNS:alice"]);
    const cert = readFileSync(made.certificate, "utf8");
    const key = readFileSync(made.key, "utf8");
    assert.equal(await listWith({ certificates: () => ({ ca: ca(), cert, key }) }), "7");
    assert.equal(shownName, "alice");
  });

  it("checks the server's name, or the configured one", async () => {
    const named = { ...trusting, tlsServerName: "kubernetes.default.svc" };
    assert.equal(await listWith(named), "7");
    await assert.rejects(listWith({ ...named, tlsServerName: "elsewhere" }), KubeApiError);
  });

  it("trusts any server only if it is configured to", async () => {
    assert.equal(await listWith({ insecureSkipTlsVerify: true }), "7");
  });
});

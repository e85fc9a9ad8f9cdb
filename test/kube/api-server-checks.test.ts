/** The speakers' checks on two real API servers without anonymous access, as in k3s and RKE2. Each has its own etcd. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, cpSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { KubeClient } from "../../src/platform/kube/index.ts";
import type { Logger } from "../../src/platform/process/index.ts";
import { ServerChecks } from "../../src/speaker/api-servers/server-checks.ts";
import { keysOf, realTokens } from "../../tools/realkube/api-server.ts";
import { realkubeBinaries, startRealApiServer } from "../../tools/realkube/index.ts";
import { eventually } from "../support/eventually.ts";

const found = await realkubeBinaries({ components: ["etcd", "kube-apiserver"] });
const addresses = ["127.0.0.1", "127.0.0.2"];

it(
  "CP-2, DOC-59: without anonymous access a server that has lost etcd is left out, and a refused token is no readiness",
  { skip: !found.ok && found.reason, timeout: 300_000 },
  async (context) => {
    assert.ok(found.ok);
    const scratch = mkdtempSync(join(tmpdir(), "api-server-checks-"));
    const { ca } = await keysOf(scratch, addresses, []);
    const starting = addresses.map((address) => {
      const stateDir = join(scratch, address);
      cpSync(join(scratch, "pki"), join(stateDir, "pki"), { recursive: true });
      const apiServerFlags = ["--anonymous-auth=false"];
      return startRealApiServer({ binaries: found.dir, stateDir, address, apiServerFlags });
    });
    context.after(async () => {
      await Promise.allSettled(starting.map(async (server) => (await server).stop()));
      rmSync(scratch, { recursive: true });
    });
    const real = await Promise.all(starting);
    const servers = real.map(({ port }, at) => ({ address: addresses[at]!, port }));

    const checksWith = (token: string) => {
      const certificates = () => ({ ca: readFileSync(ca, "utf8") });
      const client = new KubeClient({
        server: real[0]!.url,
        origin: "test",
        token: () => token,
        certificates,
      });
      const checks = new ServerChecks(client, { info() {}, warn() {} } as unknown as Logger);
      context.after(() => checks.close());
      return async () => {
        await checks.round(servers, new Set(addresses));
        return checks.status!;
      };
    };

    const refused = await eventually(
      checksWith("outdated"),
      ({ blind }) => blind?.cause === "token",
    );
    assert.match(refused.blind!.error, /readyz answers 401$/);

    // Every user may read /readyz.
    const round = checksWith(realTokens.nobody.token);
    await eventually(round, (status) =>
      status.servers.every(({ error, leftOut }) => !error && !leftOut),
    );
    await real[0]!.etcd.kill();
    const patient = { withinMs: 120_000 };
    const after = await eventually(
      round,
      (status) => status.servers[0]!.leftOut !== undefined,
      patient,
    );
    assert.match(after.servers[0]!.leftOut!, /^(etcd|silent|unsteady)$/);
    assert.deepEqual([after.servers[1]!.leftOut, after.blind], [undefined, undefined]);
  },
);

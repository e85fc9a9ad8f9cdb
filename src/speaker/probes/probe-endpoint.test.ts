import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatAddress } from "../../protocols/ip/index.ts";
import { RequestRefused } from "../../platform/http/index.ts";
import { openReply, probeKey, sealRequest } from "../../daemon/index.ts";
import { probeEndpoint } from "./probe-endpoint.ts";

const key = probeKey("the secret of this test") as Uint8Array;
const request = {
  nonce: "n",
  at: 1000,
  do: "probe",
  addresses: ["192.0.2.1", "2001:DB8::1"],
} as const;

function pageWith(...secrets: string[]): ReturnType<typeof probeEndpoint> {
  return probeEndpoint({
    secrets: () => secrets,
    nodeName: "a",
    nowMs: () => 1000,
    probes: {
      where: () => ({ kind: "here" }),
      ask: async (ip) => {
        return formatAddress(ip) === "192.0.2.1" ? { kind: "free" } : { kind: "ours" };
      },
    },
  });
}

describe("the page for address probes", () => {
  it("answers for each address, and proves that it holds the secret", async () => {
    const page = pageWith("the secret of this test");
    assert.deepEqual(openReply(key, "n", await page(sealRequest(key, request))), {
      node: "a",
      answers: { "192.0.2.1": { kind: "free" }, "2001:db8::1": { kind: "ours" } },
    });
    const where = { ...request, addresses: ["192.0.2.1"], do: "where" } as const;
    assert.deepEqual(openReply(key, "n", await page(sealRequest(key, where))), {
      node: "a",
      answers: { "192.0.2.1": { kind: "here" } },
    });
  });

  it("ML-193: accepts each secret of a change of the key, and answers in the one of the request", async () => {
    const page = pageWith("the next secret", "the secret of this test");
    assert.equal(openReply(key, "n", await page(sealRequest(key, request)))?.node, "a");
  });

  it("probes nothing without the right secret, nor if this speaker has none", async () => {
    const refused = (status: number) => (error: unknown) =>
      error instanceof RequestRefused && error.status === status;
    const page = pageWith("the secret of this test");
    const stranger = probeKey("another") as Uint8Array;
    await assert.rejects(page(sealRequest(stranger, request)), refused(401));
    await assert.rejects(page("{}"), refused(401));
    await assert.rejects(page(sealRequest(key, { ...request, at: 1_000_000 })), refused(401));
  });

  it("gives the same answer for a wrong secret and for a missing one", async () => {
    const said = await Promise.all(
      ["another secret", ""].map(async (secret) => {
        const answer = pageWith(secret)(sealRequest(key, request));
        const error = await answer.then(
          () => undefined,
          (refusal: unknown) => refusal,
        );
        assert.ok(error instanceof RequestRefused);
        return [error.status, error.message];
      }),
    );
    assert.equal(said[0]?.[0], 401);
    assert.deepEqual(said[1], said[0]);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { pool, poolsByName } from "../../../test/support/pools-and-services.ts";
import { TokenBucket } from "../../base/index.ts";
import { asDhcpReply } from "../../daemon/index.ts";
import type { ProbesOffer } from "../probes/index.ts";
import { dhcpEndpoint } from "./dhcp-endpoint.ts";

const names = { xid: 1, mac: "02:01:02:03:04:05", hostName: "", address: "192.0.2.7" };
const request = JSON.stringify({ message: { type: "release", ...names }, waitMs: 0 });
const pools = poolsByName(pool("home", "192.0.2.0/24", { dhcp: true }));
/** No machine has such an interface, so nothing is sent. */
const absent = { index: 2 ** 30, name: "vlan", mac: "0a:00:00:00:00:01" };
const lan: ProbesOffer = {
  interfacesFor: () => [absent, absent],
  respond: async (text, read, answer) => JSON.stringify(await answer(read(JSON.parse(text))!)),
};

describe("a speaker that is told to send a DHCP message", () => {
  it("DHCP-13: counts a frame for each interface, and refuses at once when it has sent too many", async () => {
    const config = { generation: "modern", pools, peers: [] } as const;
    const context = {
      lan,
      config,
      stop: new AbortController().signal,
      budget: new TokenBucket(2, 3_600_000),
    };
    const isBusy = async (): Promise<boolean> =>
      "isBusy" in asDhcpReply(JSON.parse(await dhcpEndpoint(request, context)))!;
    assert.deepEqual([await isBusy(), await isBusy()], [false, true]);
  });
});

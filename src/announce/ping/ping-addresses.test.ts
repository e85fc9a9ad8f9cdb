import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatPrefix, parseAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { pingAddresses, type PingedService } from "./ping-addresses.ts";

const address = "192.0.2.240";
const service = (hasReadyEndpoint: boolean, ...sourceRanges: string[]): PingedService => ({
  ips: [parseAddress(address)!],
  hasReadyEndpoint,
  sourceRanges,
});

describe("the addresses that answer ping", () => {
  it("PING-1, PING-3: a shared address answers the clients of each of its ready Services", () => {
    const clientsOf = (...services: PingedService[]) =>
      pingAddresses(services, [], true).map(
        ({ sources }) => sources?.map(formatPrefix).join() ?? "all",
      );
    const [a, b] = [service(true, " 10.0.0.0/8"), service(true, "172.16.0.0/12", "fd00::/8")];
    assert.deepEqual(clientsOf(service(false)), []);
    assert.deepEqual(clientsOf(a, service(false), b), ["10.0.0.0/8,172.16.0.0/12"]);
    assert.deepEqual(clientsOf(a, service(true), b), ["all"]);
    assert.deepEqual(clientsOf(service(true, "fd00::/8")), ["all"]);
  });

  it("PING-8: an address of the node is left to the kernel, and one of IPVS only without rules", () => {
    const countWith = (name: string, hasRules: boolean): number => {
      const link = { name, addresses: [address] } as Partial<NetworkInterface> as NetworkInterface;
      return pingAddresses([service(true)], [link], hasRules).length;
    };
    assert.deepEqual(
      [countWith("eth0", true), countWith("kube-ipvs0", false), countWith("kube-ipvs0", true)],
      [0, 0, 1],
    );
  });
});

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { bgpPeersIn, interfaceKind, ipv4Routes } from "./node-network.ts";

describe("the setup of a node's network", () => {
  it("DOC-14: has the kinds of interfaces, by the directories that the kernel makes for them", () => {
    // A stand-in for /sys/class/net: test machines have no Wi-Fi.
    const directory = mkdtempSync(join(tmpdir(), "metallb-net-"));
    for (const path of ["wlan0/phy80211", "wlan1/wireless", "br0/bridge", "eth0/queues"]) {
      mkdirSync(join(directory, path), { recursive: true });
    }
    const kinds = ["wlan0", "wlan1", "br0", "eth0"].map((name) =>
      interfaceKind(join(directory, name)),
    );
    rmSync(directory, { recursive: true });
    assert.deepEqual(kinds, ["wifi", "wifi", "bridge", undefined]);
  });

  it("DOC-3, DOC-11: has the routes with their gateways and metrics", () => {
    const table = [
      "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT",
      "eth0\t00000000\t0101A8C0\t0003\t0\t0\t100\t00000000\t0\t0\t0",
      "ppp0\t00000000\t00000000\t0001\t0\t0\t200\t00000000\t0\t0\t0",
      "eth0\t0001A8C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0",
      "eth1\t00000000\t0101000A\t0003\t0\t0\t0\t00000080\t0\t0\t0",
    ].join("\n");
    assert.deepEqual(ipv4Routes(table), [
      { to: "0.0.0.0/0", gateway: "192.168.1.1", interface: "eth0", metric: 100 },
      { to: "0.0.0.0/0", gateway: undefined, interface: "ppp0", metric: 200 },
      { to: "192.168.1.0/24", gateway: undefined, interface: "eth0", metric: 0 },
      { to: "0.0.0.0/1", gateway: "10.0.1.1", interface: "eth1", metric: 0 },
    ]);
  });

  it("DOC-9: has the routers with which other programs have a BGP connection", () => {
    const rest = "00000000:00000000 00:00000000 00000000     0        0";
    const mapped = "0000000000000000FFFF0000";
    const table = [
      `   0: 00000000:00B3 00000000:0000 0A ${rest} 10 1`,
      `   1: 0A01A8C0:9C40 0101A8C0:00B3 01 ${rest} 11 1`,
      `   2: 0A01A8C0:9C41 0201A8C0:00B3 01 ${rest} 12 1`,
      `   3: 0A01A8C0:9C42 0301A8C0:01BB 01 ${rest} 13 1`,
      `   0: ${mapped}0A01A8C0:00B3 ${mapped}0401A8C0:9C43 01 ${rest} 14 1`,
    ].join("\n");
    assert.deepEqual(bgpPeersIn(table, new Set(["12"])), ["192.168.1.1", "192.168.1.4"]);
  });
});

import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { describe, it, type TestContext } from "node:test";
import { addressFromBytes, formatAddress } from "../../protocols/ip/index.ts";
import { Keyring, lanTimings, wanTimings } from "../../protocols/memberlist/index.ts";
import { defaultHeartbeatMs } from "../../protocols/ring/index.ts";
import { speakerCommand } from "../main.ts";
import { durationOf } from "./flags.ts";
import { type GossipSources, gossipSettings } from "./gossip-settings.ts";

const variables = {
  METALLB_NODE_NAME: "n1",
  METALLB_ML_BIND_ADDR: "192.0.2.7",
  METALLB_ML_LABELS: "app=metallb,component=speaker",
  METALLB_ML_NAMESPACE: "old-namespace",
};

function decide(
  changes: Record<string, string>,
  more: Partial<Omit<GossipSources, "flags">> = {},
  argv: string[] = [],
) {
  const parsed = speakerCommand.parse(argv, { ...variables, ...changes });
  assert.ok(parsed.ok);
  const sources = {
    isModern: true,
    namespace: "ours",
    keys: new Keyring([]),
    fileTimings: undefined,
  };
  return gossipSettings({ ...sources, ...more, flags: parsed.values });
}

function settingsOf(...args: Parameters<typeof decide>) {
  const result = decide(...args);
  assert.ok("settings" in result);
  return result.settings;
}

describe("gossip settings", () => {
  it("ML-150, ML-151, L2-224: listen on the pod's address and the usual port", () => {
    const settings = settingsOf({});
    assert.partialDeepStrictEqual(settings, {
      bindAddress: "192.0.2.7",
      port: 7946,
      namespace: "ours",
      labels: "app=metallb,component=speaker",
      timings: lanTimings,
    });
    assert.deepEqual([...settings.advertised], [192, 0, 2, 7]);
    assert.equal(settingsOf({ METALLB_ML_BIND_PORT: "7950" }).port, 7950);
  });

  it("ML-150: gossip is off without an address or labels, in v0.9.5 also without a namespace", () => {
    assert.deepEqual(decide({ METALLB_ML_BIND_ADDR: "" }), {
      off: "METALLB_ML_BIND_ADDR (--ml-bindaddr) not set",
    });
    assert.ok("off" in decide({ METALLB_ML_LABELS: "" }));
    assert.ok("off" in decide({ METALLB_ML_NAMESPACE: "" }, { isModern: false }));
    assert.ok("settings" in decide({ METALLB_ML_NAMESPACE: "" }));
    assert.equal(settingsOf({}, { isModern: false }).namespace, "old-namespace");
  });

  it("ML-150: refuse to start with an invalid port or address", () => {
    for (const port of ["x", "0", "65536", "-1", "79 46"]) {
      assert.throws(
        () => decide({ METALLB_ML_BIND_PORT: port }),
        /METALLB_ML_BIND_PORT=.*must be a port number/,
      );
    }
    assert.throws(
      () => decide({ METALLB_ML_BIND_ADDR: "node7" }),
      /METALLB_ML_BIND_ADDR="node7": it must be an IP address/,
    );
  });

  it("ML-130, ML-131: take LAN numbers, WAN by flag, and a file instead of the flag", () => {
    assert.deepEqual(settingsOf({}, {}, ["--ml-wan-config"]).timings, wanTimings);
    const fileTimings = { ...lanTimings, gossipNodes: 9 };
    assert.equal(settingsOf({}, { fileTimings }, ["--ml-wan-config"]).timings.gossipNodes, 9);
  });

  it("ML-145: do not change memberlist's timings; heartbeats are added unless a flag or variable switches them off", () => {
    assert.equal(settingsOf({}).heartbeatMs, defaultHeartbeatMs);
    assert.deepEqual(settingsOf({}).timings, lanTimings);
    assert.equal(settingsOf({}, {}, ["--fast-failover=false"]).heartbeatMs, 0);
    assert.equal(settingsOf({ METALLB_FAST_FAILOVER: "false" }).heartbeatMs, 0);
  });
});

describe("the address of a speaker that listens on all", () => {
  function advertised(context: TestContext, bind: string, ...addresses: string[]): string {
    const interfaces = {
      lo: [{ address: "10.255.0.1", internal: true }],
      gone: undefined,
      eth0: addresses.map((address) => ({ address, internal: false })),
    };
    const fake = context.mock.method(os, "networkInterfaces", () => interfaces as never);
    syncBuiltinESMExports();
    try {
      return formatAddress(
        addressFromBytes(settingsOf({ METALLB_ML_BIND_ADDR: bind }).advertised)!,
      );
    } finally {
      fake.mock.restore();
      syncBuiltinESMExports();
    }
  }

  it("ML-151: is the first private one of its family", (context) => {
    const networks = ["10.1", "192.168", "172.16", "172.25", "172.31"];
    for (const network of [...networks, "100.64", "100.75", "100.119", "100.127"]) {
      const address = `${network}.0.1`;
      assert.equal(
        advertised(context, "0.0.0.0", "fd00::1", "192.0.2.1", address, "10.9.9.9"),
        address,
      );
    }
    assert.equal(
      advertised(context, "::", "10.0.0.1", "fe80::1", "2001:fd::1", "fc00::1"),
      "fc00::1",
    );
  });

  it("ML-151: stops the speaker if none is private", (context) => {
    const networks = ["110.1", "192.169", "172.15", "172.32", "100.63", "100.128"];
    assert.throws(
      () => advertised(context, "0.0.0.0", ...networks.map((network) => `${network}.0.1`)),
      {
        message:
          'METALLB_ML_BIND_ADDR="0.0.0.0" listens on all addresses, and none of them is private: set the one that other speakers can reach',
      },
    );
  });
});

describe("the flags of the ring", () => {
  const flagsWith = (...argv: string[]) => {
    const parsed = speakerCommand.parse(argv, {
      METALLB_ML_EXTRA_KEY: "extra",
      METALLB_ML_SECRET_KEY_PATH: "/ml",
    });
    return parsed.ok ? parsed.values : assert.fail(parsed.text);
  };

  it("L2-235: take durations up to their limits, and none beyond", () => {
    const msOf = (name: "failover-time" | "restart-grace") => (text: string) =>
      durationOf(flagsWith(`--${name}=${text}`), name);
    assert.deepEqual(["250ms", "1m"].map(msOf("failover-time")), [250, 60_000]);
    assert.throws(() => msOf("failover-time")("249ms"), /it must be from 0.25s to 1m0s$/);
    assert.deepEqual(["0s", "1h"].map(msOf("restart-grace")), [0, 3_600_000]);
    assert.throws(() => msOf("restart-grace")("1h1ms"), {
      message: "--restart-grace=1h1ms (METALLB_RESTART_GRACE): it must be from 0s to 1h0m0s",
    });
  });

  it("FL-1: have their defaults, and their variables", () => {
    assert.partialDeepStrictEqual(flagsWith(), {
      "ml-extra-key": "extra",
      "ml-secret-key-path": "/ml",
      "failover-time": "500ms",
      "layer2-link-handover": true,
    });
  });

  it("ML-150: are all named if they are missing, and a port is plain digits from 1 to 65535", () => {
    assert.deepEqual(
      decide({ METALLB_ML_LABELS: "", METALLB_ML_NAMESPACE: "" }, { isModern: false }),
      {
        off: "METALLB_ML_LABELS (--ml-labels) and METALLB_ML_NAMESPACE (--ml-namespace) not set",
      },
    );
    for (const port of ["0x50", "80.0"])
      assert.throws(() => decide({ METALLB_ML_BIND_PORT: port }));
    for (const port of [1, 65_535])
      assert.equal(settingsOf({ METALLB_ML_BIND_PORT: String(port) }).port, port);
  });
});

/** The speaker as a program, a real FRR beside it that our reloader configures, and FRR as the router. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { it, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { LineProgram } from "../support/index.ts";
import { startMetallb } from "../support/metallb-process.ts";
import { whyNoRouter } from "../support/routers/index.ts";
import { callApi, startApi } from "./node-end.ts";
import { createService, setAddress, system } from "./one-service.ts";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrr,
  torConfiguration,
  webPrefix,
} from "./router-and-speaker.ts";

const reload = "/usr/lib/frr/frr-reload.py";
const skip = existsSync(reload) ? whyNoRouter("frr") : `no ${reload} (frr-pythontools)`;
const script = fileURLToPath(new URL("../../src/speaker/bgp/frr/frr-reloader.sh", import.meta.url));

const password = `secret-${"0123456789".repeat(6)}`;

async function start(t: TestContext) {
  const wire = await startCable(t);
  const [tor, own, { directory, kubeconfig }] = await Promise.all([
    startFrr(
      t,
      wire.on("client"),
      torConfiguration(...neighbourLines(nodeAddress, `password ${password}`)),
    ),
    startFrr(t, wire.on("node"), ""),
    startApi(t, wire),
  ]);
  createService(wire, { pods: ["speaker-x"], password });
  const reloader = new LineProgram(own.host.on([script]), {
    ...process.env,
    SHARED_VOLUME: directory,
  });
  t.after(() => reloader.stop());
  await reloader.line((line) => line.startsWith("waiting"));
  const pidFile = join(directory, "reloader.pid");
  const words = ["--kubeconfig", kubeconfig, `--namespace=${system}`, "--bgp-debounce-timeout=200"];
  const speaker = await startMetallb(["speaker", ...words], {
    launcher: wire.on("node"),
    env: {
      METALLB_NODE_NAME: "n1",
      METALLB_POD_NAME: "speaker-x",
      METALLB_BGP_TYPE: "frr",
      FRR_CONFIG_FILE: join(directory, "frr.conf"),
      FRR_RELOADER_PID_FILE: pidFile,
    },
  });
  t.after(() => speaker.stop("SIGKILL"));
  return { wire, tor, own, reloader, pidFile, speaker };
}

it("BGP by the FRR in the speaker's pod", { skip, timeout: 600_000 }, async (t) => {
  const { wire, tor, own, reloader, pidFile, speaker } = await start(t);
  const logs = (): string => `${reloader.output}\n${speaker.output}`;
  const viaNode = { nextHops: [nodeAddress] };

  await t.test(
    "FRR-17, FRR-20: a removed Service is gone at the router, and the session stays up",
    async () => {
      await tor.expectRoute(webPrefix, viaNode, { logs });
      await reloader.line((line) => line.endsWith("configuration: success"));
      assert.equal(await tor.sessionCount(nodeAddress), 1);
      setAddress(wire, undefined);
      await tor.expectNoRoute(webPrefix, { logs });
      setAddress(wire, "203.0.113.6");
      await tor.expectRoute("203.0.113.6/32", viaNode, { logs });
      assert.equal(await tor.sessionCount(nodeAddress), 1);
      assert.match(logs(), /password <hidden>/);
      assert.doesNotMatch(logs(), /0123456789/);
    },
  );

  await t.test(
    "FRR-13, FRR-17, FRR-18: a refused configuration is reported and tried again, and FRR keeps its routes",
    async () => {
      const maps = `/api/v1/namespaces/${system}/configmaps`;
      const extras = (text: string): object => ({
        metadata: { name: "bgpextras" },
        data: { extras: text },
      });
      const from = reloader.lines.length;
      const isRefusal = (line: string): boolean => line.endsWith("configuration: failure");
      callApi(wire, [["POST", maps, extras("no such words\n")]]);
      await reloader.line(isRefusal, from);
      await speaker.log.expect({ msg: /FRR refused its configuration/ });
      await reloader.line(isRefusal, reloader.lines.length);
      assert.equal(await tor.sessionCount(nodeAddress), 1);
      assert.deepEqual((await tor.route("203.0.113.6/32"))?.nextHops, [nodeAddress]);
      const right = extras("router bgp 64512\n neighbor 10.99.0.1 description tor\n");
      callApi(wire, [["PATCH", `${maps}/bgpextras`, right]]);
      const isLoaded = async () =>
        assert.match(await own.show("show running-config"), /description tor/);
      await own.expect(isLoaded, { logs });
      assert.equal(await tor.sessionCount(nodeAddress), 1);
    },
  );

  await t.test(
    "FRR-17: the reloader ends at once when it is asked to, and takes its file away",
    async () => {
      assert.equal(existsSync(pidFile), true);
      await reloader.stop();
      assert.equal(existsSync(pidFile), false);
    },
  );
});

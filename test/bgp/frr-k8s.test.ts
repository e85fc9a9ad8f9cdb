/** The speaker as a program, a real frr-k8s that it tells what to announce, and FRR on both ends. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it, type TestContext } from "node:test";
import { parse } from "yaml";
import { goProgram, missing, moduleSources } from "../../tools/go-programs.ts";
import { LineProgram } from "../support/index.ts";
import { metallbCommand, startMetallb } from "../support/metallb-process.ts";
import { type Frr, whyNoRouter } from "../support/routers/index.ts";
import { FarClient } from "./far-client.ts";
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

const reloader = "/usr/lib/frr/frr-reload.py";
const withoutReloader = existsSync(reloader) ? false : `no ${reloader} (frr-pythontools)`;
const skip = missing("frr-k8s", "frr-status") || withoutReloader || whyNoRouter("frr");
const plurals = ["frrconfigurations", "frrnodestates", "bgpsessionstates", "frrk8sconfigurations"];

/** With a reloader of three lines in place of the script in its image, which has fixed paths. */
async function startFrrK8s(
  t: TestContext,
  frr: Frr,
  directory: string,
  kubeconfig: string,
): Promise<LineProgram[]> {
  const start = (command: string[], env = {}): LineProgram => {
    const program = new LineProgram(frr.host.on(command), { ...process.env, ...env });
    t.after(() => program.stop("SIGKILL"));
    return program;
  };
  const [file, pid] = [join(directory, "frr.conf"), join(directory, "pid")];
  const reload = `python3 ${reloader} --reload --stdout ${file}`;
  const script = `trap '${reload}' HUP\nprintf $$ > ${pid}; echo ready\nwhile true; do sleep 0.2; done\n`;
  writeFileSync(join(directory, "reload.sh"), script);
  const shell = start(["bash", join(directory, "reload.sh")]);
  await shell.line((line) => line === "ready");
  const place = [
    "-kubeconfig",
    kubeconfig,
    "-namespace",
    system,
    "-node-name",
    "n1",
    "-pod-name",
    "frr-k8s-x",
  ];
  const files = { FRR_CONFIG_FILE: file, FRR_RELOADER_PID_FILE: pid };
  return [
    shell,
    start([goProgram("frr-k8s"), ...place, "-bgp-debounce-timeout", "100"], files),
    start([goProgram("frr-status"), ...place, "-poll-interval", "1s"]),
  ];
}

async function startCluster(t: TestContext) {
  const wire = await startCable(t);
  const [tor, own, { directory, kubeconfig }] = await Promise.all([
    startFrr(t, wire.on("client"), torConfiguration(...neighbourLines(nodeAddress))),
    startFrr(t, wire.on("node"), ""),
    startApi(t, wire),
  ]);
  const bases = join(moduleSources("github.com/metallb/frr-k8s@v0.0.25"), "config/crd/bases");
  const definitions = plurals.map((plural) =>
    parse(readFileSync(join(bases, `frrk8s.metallb.io_${plural}.yaml`), "utf8")),
  );
  createService(wire, {
    definitions,
    pods: ["speaker-x", "frr-k8s-x"],
    enableGracefulRestart: true,
  });
  const programs = await startFrrK8s(t, own, directory, kubeconfig);
  const startSpeaker = async (bgpType: string): Promise<LineProgram> => {
    const speaker = await startMetallb(
      ["speaker", "--kubeconfig", kubeconfig, `--namespace=${system}`],
      {
        launcher: wire.on("node"),
        env: { METALLB_NODE_NAME: "n1", METALLB_POD_NAME: "speaker-x", METALLB_BGP_TYPE: bgpType },
      },
    );
    t.after(() => speaker.stop("SIGKILL"));
    programs.push(speaker);
    return speaker;
  };
  const logs = (): string => programs.map(({ lines }) => lines.slice(-15).join("\n")).join("\n\n");
  return { wire, tor, own, startSpeaker, logs };
}

it("BGP by frr-k8s", { skip, timeout: 180_000 }, async (t) => {
  const { wire, tor, own, startSpeaker, logs } = await startCluster(t);
  const speaker = await startSpeaker("frr-k8s");
  const status = (...flags: string[]): string =>
    wire.run("node", [...metallbCommand, "status", ...flags]).stdout;

  await t.test(
    "FRK-1, FRK-10: the router has the route that the speaker asks frr-k8s for, until it is withdrawn",
    async () => {
      await tor.expectRoute(webPrefix, { nextHops: [nodeAddress] }, { logs });
      const showsSession = (): void => {
        const [view] = JSON.parse(status("--url", "http://127.0.0.1:17472/status", "-o", "json"));
        assert.deepEqual(view.frrK8s.sessions, [
          { peer: "10.99.0.1", state: "Established", bfd: "N/A" },
        ]);
      };
      await tor.expect(showsSession, { logs });
      setAddress(wire, undefined);
      await tor.expectNoRoute(webPrefix, { logs });
    },
  );

  await t.test(
    "FRK-8: the speaker's configuration merges with a user's for the same router",
    async () => {
      const path = `/apis/frrk8s.metallb.io/v1beta1/namespaces/${system}/frrconfigurations`;
      const prefixes = ["198.51.100.0/24"];
      const neighbor = {
        address: "10.99.0.1",
        asn: 64513,
        enableGracefulRestart: true,
        toAdvertise: { allowed: { prefixes } },
      };
      const spec = { bgp: { routers: [{ asn: 64512, prefixes, neighbors: [neighbor] }] } };
      const kind = { apiVersion: "frrk8s.metallb.io/v1beta1", kind: "FRRConfiguration" };
      callApi(wire, [["POST", path, { ...kind, metadata: { name: "users" }, spec }]]);
      setAddress(wire, "203.0.113.5");
      for (const prefix of [...prefixes, webPrefix]) await tor.expectRoute(prefix, {}, { logs });
      callApi(wire, [["DELETE", `${path}/users`, {}]]);
      for (const prefix of prefixes) await tor.expectNoRoute(prefix, { logs });
      await tor.expectRoute(webPrefix, {}, { logs });
    },
  );

  await t.test(
    "BGP-76: a client loses no packet while the speaker's own BGP takes the session over",
    async () => {
      const client = await FarClient.start(wire);
      t.after(() => client.stop());
      await client.losesNothing("203.0.113.5", async () => {
        await speaker.stop();
        const native = await startSpeaker("native");
        // The router refuses the speaker or FRR for as long as both run.
        await native.log.expect({ peer: "10.99.0.1:179" });
        await own.stop();
        const patience = { withinMs: 100_000, logs };
        await tor.expect(() => assert.match(status(), /tor .* up .* 1 of 1 +1 /), patience);
        await tor.expectRoute(webPrefix, { text: /^(?!.*stale)/ }, patience);
      });
    },
  );
});

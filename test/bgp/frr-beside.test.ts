/** The speaker as a program, a real FRR beside it that our reloader configures, and FRR as the router. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../support/eventually.ts";
import { CabledNamespaces, LineProgram, whyNoNamespaces } from "../support/index.ts";
import { api, callApi, cli, node } from "./node-end.ts";
import { createService, setAddress, system } from "./one-service.ts";
import { Frr } from "./routers.ts";

const reload = "/usr/lib/frr/frr-reload.py";
const withoutReload = existsSync(reload) ? false : `no ${reload} (frr-pythontools)`;
const skip = withoutReload || (whyNoNamespaces("vtysh", "setpriv") ?? false);
const script = fileURLToPath(new URL("../../src/speaker/bgp/frr/frr-reloader.sh", import.meta.url));

const password = `secret-${"0123456789".repeat(6)}`;
const router = `
router bgp 64513
 bgp router-id 10.99.0.1
 no bgp ebgp-requires-policy
 neighbor 10.99.0.10 remote-as 64512
 neighbor 10.99.0.10 timers connect 1
 neighbor 10.99.0.10 password ${password}
`;

describe("BGP by the FRR in the speaker's pod", { skip, timeout: 180_000 }, () => {
  let wire: CabledNamespaces;
  let folder: string;
  let tor: Frr;
  let own: Frr;
  let reloader: LineProgram;
  let speaker: LineProgram;
  const programs: LineProgram[] = [];

  const start = (command: string[], env: Record<string, string> = {}): LineProgram => {
    const program = new LineProgram(wire.at("node", command), { ...process.env, ...env });
    programs.push(program);
    return program;
  };

  /** With the folders of FRR where its containers have them; each command in the namespace sees its own. */
  function startReloader(shared: string): LineProgram {
    const settings = join(folder, "etc");
    mkdirSync(settings);
    writeFileSync(join(settings, "vtysh.conf"), "service integrated-vtysh-config\n");
    const mounts = `mount --bind ${own.folder} /var/run/frr && mount --bind ${settings} /etc/frr`;
    return start(["sh", "-c", `${mounts} && exec ${script}`], { SHARED_VOLUME: shared });
  }

  before(async () => {
    wire = new CabledNamespaces("bgp-f");
    wire.ip("node", "addr add 10.99.0.10/24 dev eth0");
    folder = mkdtempSync(join(tmpdir(), "frr-beside-"));
    tor = await Frr.start(wire, router);
    own = await Frr.start(wire, "", "node");
    const kubeconfig = join(folder, "kubeconfig");
    const flags = ["--data-file", ":memory:", "--listen", api, "--kubeconfig-out", kubeconfig];
    await start([...node, cli, "apiserver", ...flags]).line((line) => line.includes("serving on"));
    createService(wire, { pods: ["speaker-x"], password });
    const shared = join(folder, "shared");
    mkdirSync(shared);
    reloader = startReloader(shared);
    await reloader.line((line) => line.startsWith("waiting"));
    const words = ["--kubeconfig", kubeconfig, `--namespace=${system}`];
    speaker = start([...node, cli, "speaker", ...words, "--bgp-debounce-timeout=200"], {
      METALLB_NODE_NAME: "n1",
      METALLB_POD_NAME: "speaker-x",
      METALLB_BGP_TYPE: "frr",
      FRR_CONFIG_FILE: join(shared, "frr.conf"),
      FRR_RELOADER_PID_FILE: join(shared, "reloader.pid"),
    });
  });
  after(async () => {
    for (const program of programs.reverse()) await program.stop("SIGKILL");
    await own?.stop();
    await tor?.stop();
    wire?.remove();
    rmSync(folder, { recursive: true });
  });

  const logs = (): string => programs.map(({ lines }) => lines.slice(-25).join("\n")).join("\n\n");
  const becomes = (prefix: string, hops: string): Promise<unknown> =>
    eventually(
      () => tor.route(prefix)?.nextHops.join() ?? "",
      (found) => found === hops,
      { logs },
    );
  /** How often the router's session has come up. */
  const sessions = (): number => {
    const neighbors = JSON.parse(tor.show("show bgp neighbors json"));
    return neighbors["10.99.0.10"].connectionsEstablished;
  };

  it("FRR-17, FRR-20: a removed Service is gone at the router, and the session stays up", async () => {
    await becomes("203.0.113.5/32", "10.99.0.10");
    await reloader.line((line) => line.endsWith("configuration: success"));
    assert.equal(sessions(), 1);
    setAddress(wire, undefined);
    await becomes("203.0.113.5/32", "");
    setAddress(wire, "203.0.113.6");
    await becomes("203.0.113.6/32", "10.99.0.10");
    assert.equal(sessions(), 1);
    const said = [...reloader.lines, ...speaker.lines].join("\n");
    assert.match(said, /password <hidden>/);
    assert.doesNotMatch(said, /0123456789/);
  });

  it("FRR-13, FRR-17, FRR-18: a refused configuration is reported and tried again, and FRR keeps its routes", async () => {
    const maps = `/api/v1/namespaces/${system}/configmaps`;
    const extras = (text: string): object => ({
      metadata: { name: "bgpextras" },
      data: { extras: text },
    });
    const from = reloader.lines.length;
    const isRefusal = (line: string): boolean => line.endsWith("configuration: failure");
    callApi(wire, [["POST", maps, extras("no such words\n")]]);
    await reloader.line(isRefusal, from);
    await speaker.line((line) => line.includes("FRR refused its configuration"));
    await reloader.line(isRefusal, reloader.lines.length);
    assert.equal(sessions(), 1);
    assert.deepEqual(tor.route("203.0.113.6/32")?.nextHops, ["10.99.0.10"]);
    const right = extras("router bgp 64512\n neighbor 10.99.0.1 description tor\n");
    callApi(wire, [["PATCH", `${maps}/bgpextras`, right]]);
    await eventually(
      () => own.show("show running-config"),
      (text) => text.includes("description tor"),
      { logs },
    );
    assert.equal(sessions(), 1);
  });

  it("FRR-17: the reloader ends at once when it is asked to, and takes its file away", async () => {
    await reloader.stop();
    assert.equal(existsSync(join(folder, "shared/reloader.pid")), false);
  });
});

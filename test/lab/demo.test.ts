/** The demo as users run it: every step, the refusal of a second one, Ctrl-C, and without root. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { findBrowser } from "../../sandbox/lab/demo/browser.ts";
import { openLab, stopLab } from "../../sandbox/lab/lab.ts";
import { eventually } from "../support/eventually.ts";
import { whyNot } from "../support/needs.ts";

const checkout = join(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "demo-test-"));
chmodSync(directory, 0o777); // the unprivileged user keeps its lab here, too
after(() => rmSync(directory, { recursive: true, force: true }));

const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
const demoCommand = [...node, join(checkout, "src/cli/main.ts"), "demo"];

interface Run {
  readonly child: ChildProcess;
  readonly ended: Promise<{ status: number | null; output: string }>;
  /** Resolves when the output contains this text. */
  readonly shows: (text: string) => Promise<void>;
}

function run(argv: readonly string[], stateDir: string): Run {
  const [program = "", ...rest] = argv;
  const env = { ...process.env, METALLB_LAB_DIR: stateDir, HOME: directory, NO_COLOR: "1" };
  const child = spawn(program, rest, { env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (bytes: Buffer) => {
      output += bytes.toString();
      child.emit("output");
    });
  }
  const closed = once(child, "close").finally(() => child.emit("output"));
  return {
    child,
    ended: closed.then(([status]) => ({ status: status as number | null, output })),
    shows: async (text) => {
      const shown = (): string => {
        assert.ok(output.includes(text) || child.exitCode === null, output);
        return output;
      };
      const wakeOn = (lookAgain: () => void): unknown => child.once("output", lookAgain);
      await eventually(shown, () => output.includes(text), { withinMs: 120_000, wakeOn });
    },
  };
}

/** The running processes with a lab's directory in their command line. */
function processesOf(stateDir: string): string[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
        return words.some((word) => word.startsWith(stateDir)) ? [words.join(" ")] : [];
      } catch {
        return [];
      }
    });
}

/** What a kept lab knows about a failed step. */
async function stateOf(stateDir: string): Promise<string> {
  const script = `kubectl get nodes,pods -A -o wide
    kubectl get events -A | grep Warning | tail -n 15
    tail -n 20 "$0"/lab.log "$0"/nodes/*.log`;
  return (await openLab(stateDir)?.exec("lan", ["sh", "-c", script, stateDir]))?.stdout ?? "";
}

describe("npm run demo", { skip: whyNot("lab-cluster"), timeout: 600_000 }, () => {
  it("L2-191 L2-193: runs to its end, refuses a second demo meanwhile, and keeps a healthy cluster", async (context) => {
    const stateDir = join(directory, "whole");
    const picture = join(directory, "grafana.png");
    const page = join(directory, "ui.html");
    const first = run(
      [...demoCommand, "--screenshot", picture, "--page", page, "--keep"],
      stateDir,
    );
    context.after(() => stopLab(stateDir));
    await first.shows("1. How is kube-proxy set up?");
    const second = await run(demoCommand, stateDir).ended;
    assert.equal(second.status, 1);
    const owner = `a lab is already running in ${stateDir} (process ${first.child.pid})`;
    assert.ok(second.output.includes(owner), second.output);
    assert.match(second.output, /stop it with Ctrl-C there, or with: npm run demo -- --down/);
    const { status, output } = await first.ended;
    if (status !== 0) assert.fail(`${output}\n${await stateOf(stateDir)}`);
    assert.match(output, /^LoadBalancer Ingress: {5}192\.168\.1\.240\b/m);
    assert.match(output, /until the speakers had noticed, knode\d had decided/);
    assert.match(output, /the router spreads connections over kmaster, knode1 and knode2/);
    assert.match(output, /visitor, who is in another network, gets the page/);
    assert.match(output, /the pool is a custom resource now/);
    if (whyNot("namespaces") === undefined)
      assert.match(output, /the pods of all 3 nodes serve it/);
    assert.match(output, /all nodes are back[^]*Every step was checked/);
    assert.match(readFileSync(page, "utf8"), /"node down"/);
    for (const [flag, status, answer] of [
      ["--power-on=knode1", 0, "knode1 is already on."],
      ["--power-off=knode1", 0, "knode1 is now off."],
      [
        "--power-off=n9",
        1,
        'metallb demo: no node "n9" in the lab; it has: kmaster, knode1, knode2',
      ],
      ["--down", 0, "The lab is gone."],
    ] as const) {
      const ended = await run([...demoCommand, flag], stateDir).ended;
      assert.deepEqual(ended, { status, output: `${answer}\n` });
    }
    assert.equal(existsSync(picture), findBrowser() !== undefined);
    assert.deepEqual([existsSync(stateDir), processesOf(stateDir)], [false, []]);
  });

  for (const moment of ["building a LAN", "2. Turn strict ARP on"]) {
    it(`leaves nothing behind when it is interrupted at "${moment}"`, async () => {
      const stateDir = join(directory, "interrupted");
      const demo = run(demoCommand, stateDir);
      await demo.shows(moment);
      demo.child.kill("SIGINT");
      const { status } = await demo.ended;
      assert.equal(status, 130);
      assert.deepEqual([existsSync(stateDir), processesOf(stateDir)], [false, []]);
    });
  }

  it("leaves nothing behind if its output is closed early", async () => {
    const stateDir = join(directory, "unread");
    const demo = run(demoCommand, stateDir);
    await demo.shows("building a LAN");
    demo.child.stdout?.destroy();
    const { status, output } = await demo.ended;
    assert.equal(status, 141);
    assert.match(output, /Nobody reads the output any more: clearing the lab away/);
    assert.deepEqual([existsSync(stateDir), processesOf(stateDir)], [false, []]);
  });

  it("ends a lab that was left running by --down, and says when there is none", async () => {
    const { status, output } = await run([...demoCommand, "--down"], join(directory, "none")).ended;
    assert.deepEqual([status, output], [0, "No lab was running.\n"]);
  });

  it("names the flag that was meant", async () => {
    const { status, output } = await run([...demoCommand, "--kepp"], join(directory, "none")).ended;
    const line = "metallb demo: unknown flag --kepp; did you mean --keep?\n";
    assert.deepEqual([status, output], [2, line]);
  });
});

describe("without root", { timeout: 600_000 }, () => {
  const skip = whyNot("root", "lab-cluster");

  it("starts a whole lab as any user, in a user namespace", { skip }, async () => {
    const stateDir = join(directory, "nobody");
    const module = join(checkout, "sandbox/lab/index.ts");
    const program = `
      const { startLab } = await import(${JSON.stringify(module)});
      const lab = await startLab({ stateDir: process.env.METALLB_LAB_DIR, withTutorialObjects: true });
      console.log(process.getuid(), await lab.run("lan", ["kubectl", "get", "pods", "-n", "monitoring"]));
      await lab.stop();`;
    const drop = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
    assert.equal(
      spawnSync(drop[0] ?? "", [...drop.slice(1), "ls", module]).status,
      0,
      "unreadable checkout",
    );
    const argv = [...drop, ...node, "--input-type=module", "-e", program];
    const { status, output } = await run(argv, stateDir).ended;
    assert.equal(status, 0, output);
    assert.match(output, /^65534 NAME[^]*grafana-\S+ +1\/1 +Running/);
    assert.equal(existsSync(stateDir), false);
  });
});

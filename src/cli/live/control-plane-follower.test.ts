import assert from "node:assert/strict";
import childProcess from "node:child_process";
import { EventEmitter } from "node:events";
import { describe, it, type TestContext } from "node:test";
import { ControlPlaneVerbs } from "../../../test/support/control-plane-pods.ts";
import type { Plain } from "../../../test/support/doctor-world.ts";
import { examineRead, readClusterSetup } from "../cluster/read-setup.ts";
import { plainText } from "../top/top-screen.ts";
import { LiveView } from "./live-view.ts";

const place = { kubeconfig: undefined, context: undefined, namespace: "metallb-system" };
const env = { HOME: "/nonexistent", KUBERNETES_SERVICE_HOST: "api" };

/** Its doctor runs in this process. */
function openView(context: TestContext, rig: ControlPlaneVerbs): LiveView {
  const fork = () => {
    const child = new EventEmitter();
    const examine = async (): Promise<void> => {
      const read = await readClusterSetup({ ...place, isPassive: true }, env);
      const { controlPlane } = read.facts;
      child.emit("message", {
        result: { ...examineRead(read), speakers: [], controlPlane, cpuMs: 0 },
      });
    };
    const send = ({ job }: Plain, sent: () => void): void => (job ? void examine() : sent());
    return Object.assign(child, { send });
  };
  rig.standIns.put(childProcess, { fork });
  rig.client.isAvailable = async () => true;
  const view = new LiveView(rig.client, place, env);
  context.after(() => view.stop());
  return view;
}

describe("the control plane's address in the live views", () => {
  it("CP-34: follows a move, a problem and a broken port, and ends each kubectl", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    const view = openView(context, rig);
    const running = (): number => rig.processes.filter(({ isRunning }) => isRunning).length;
    await rig.clock.pass(10_000);
    assert.match(
      plainText(view.overview, 0),
      /^No problems found\nControl plane: 192.0.2.200 is on n1 /,
    );
    const { length } = rig.processes;
    await rig.clock.pass(20_000);
    assert.deepEqual([rig.processes.length, running()], [length, 3]);
    [rig.owner, rig.states.h1] = ["h2", "down"];
    await rig.clock.pass(1100);
    assert.match(view.overview.controlPlane?.cause ?? "", /is on n2 \(n1 down; n2 ready/);
    await rig.clock.pass(2000);
    assert.equal(view.overview.verdict.text, "Problems: 1 node");
    rig.unreached = { n2: "EOF" };
    await rig.clock.pass(2000);
    [rig.unreached, rig.states.h1] = [{}, "ready"];
    await rig.clock.pass(10_000);
    assert.deepEqual([view.overview.controlPlane?.health, running()], ["ok", 3]);
    view.stop();
    await rig.clock.pass();
    assert.equal(running(), 0);
  });

  it("CP-34: shows a contradiction only if it lasts", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    const view = openView(context, rig);
    await rig.clock.pass(10_000);
    rig.says = { n1: { owner: "h2" } };
    await rig.clock.pass(1200);
    assert.equal(view.overview.controlPlane?.health, "ok");
    await rig.clock.pass(1500);
    assert.equal(view.overview.controlPlane?.health, "error");
  });

  it("CP-34: does not try again what is forbidden, and shows no error for it", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.unreached = { n1: "Forbidden", n2: "Forbidden", n3: "Forbidden" };
    const view = openView(context, rig);
    await rig.clock.pass(10_000);
    const { length } = rig.processes;
    await rig.clock.pass(60_000);
    const { verdict, controlPlane } = view.overview;
    assert.deepEqual(
      [verdict.health, controlPlane?.health, rig.processes.length],
      ["unknown", "unknown", length],
    );
  });
});

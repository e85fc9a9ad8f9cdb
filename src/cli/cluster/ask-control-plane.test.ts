/** What doctor, status, evacuate and the live views make of the pods of the control plane's address. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ControlPlaneVerbs } from "../../../test/support/control-plane-pods.ts";
import type { Plain } from "../../../test/support/doctor-world.ts";
import { refusal, speakerPod } from "../../../test/support/verb-rig.ts";
import { runDoctor } from "../doctor/doctor.ts";
import { runEvacuate, runRestore } from "../evacuate/evacuate.ts";
import { runStatus } from "../status/status.ts";

const inCluster = "-n metallb-system";
const problem = (code: string, message = code) => ({
  problems: [{ code, message, fix: `fix ${code}` }],
});
const alone = (name: string) => ({ owner: name, members: [{ name, state: "ready" as const }] });
const forbidden = { n1: "Forbidden", n2: "Forbidden", n3: "Forbidden" };
const lost = { status: { conditions: [{ type: "Ready", status: "Unknown" }] } };
const unready = { status: { conditions: [{ type: "Ready", status: "False" }] } };

async function doctor(rig: ControlPlaneVerbs, line = inCluster): Promise<Plain> {
  const { status, out, tookMs } = await rig.run(runDoctor, `${line} -o json`);
  const printed = JSON.parse(out);
  const found = printed.findings.map((finding: Plain) => `${finding.code} ${finding.object}`);
  return { ...printed, found, status, tookMs };
}

describe("doctor and the control plane's address", () => {
  it("CP-30, CP-31, CP-32: names the owner by its Node, and misses no speakers", async (context) => {
    const { status, out } = await new ControlPlaneVerbs(context).run(runDoctor, inCluster);
    assert.match(out, /^Control plane: 192\.0\.2\.200 is on n1 \(n1 ready; n2 ready; n3 ready\)$/m);
    assert.equal(status, 0);
  });

  it("CP-31, DOC-50: a problem is one finding with its nodes and its fix, also that of an older pod", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.says = { n1: { problem: "old" }, n2: problem("certificate"), n3: problem("certificate") };
    rig.client.edit("pods", "kube-system/metallb-control-plane-n2", unready);
    const { found, findings, status } = await doctor(rig);
    assert.deepEqual(found, ["DOC-50 Node n1", "DOC-50 Node n2, n3"]);
    assert.deepEqual([findings[0].message, findings[1].fix, status], ["old", "fix certificate", 1]);
    [rig.says, rig.states.h3] = [{}, "down"];
    assert.equal((await doctor(rig)).findings[0].message, "its API server is down");
  });

  it("CP-31: no owner, two owners and a disagreement are one finding each, with their causes", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    const only = async (): Promise<string> => {
      const { findings } = await doctor(rig);
      assert.equal(findings.length, 1);
      return `${findings[0].message} / ${findings[0].fix}`;
    };
    rig.says = { n3: alone("h3") };
    assert.match(await only(), /has 2 owners.* \/ let the pods reach each other/);
    rig.says = { n1: problem("second-holder"), n3: { ...alone("h3"), ...problem("key") } };
    assert.match(await only(), /has 2 owners.* \/ fix second-holder; fix key$/);
    rig.says = { n3: { ...alone("h3"), owner: undefined } };
    assert.match(await only(), /disagree/);
    rig.says = Object.fromEntries(["n1", "n2", "n3"].map((node) => [node, { owner: undefined }]));
    assert.match(await only(), /has no owner/);
    rig.states = { h1: "down", h2: "down", h3: "unready" };
    assert.match(await only(), /has no owner.* \/ start the API server/);
  });

  it("CP-30: answers from the middle of a move are no fault", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.says = { n2: { owner: "h2" } };
    rig.meanwhile = () => (rig.owner = "h2");
    const { found, controlPlane } = await doctor(rig);
    assert.deepEqual([found, controlPlane.owners], [[], ["n2"]]);
  });

  it("CP-30, CP-31: waits briefly for a dead node, and longer for a member of the ring", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.unreached = { n3: "" };
    const slow = await doctor(rig);
    assert.deepEqual([slow.found, slow.status, slow.tookMs], [[], 2, 15_000]);
    delete rig.states.h3;
    const dead = await doctor(rig);
    assert.deepEqual([dead.found, dead.tookMs], [["DOC-50 Node n3"], 1500]);
    assert.deepEqual(dead.skipped, [
      { object: "Node n3", reason: "no answer in time", codes: ["DOC-50"] },
    ]);
    rig.client.edit("pods", "kube-system/metallb-control-plane-n3", unready);
    assert.deepEqual((await doctor(rig)).found, ["DOC-49 Node n3"]);
    rig.client.edit("nodes", "n3", lost);
    assert.deepEqual((await doctor(rig)).found, ["DOC-50 Node n3"]);
  });

  it("CP-30, CP-31: gives no verdict on pods that it may not ask, and says nothing of pods that it may not list", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.unreached = forbidden;
    const { found, status, controlPlane, skipped } = await doctor(rig);
    assert.deepEqual([found, status, controlPlane.owners], [[], 2, null]);
    assert.match(skipped[0].reason, /pods\/portforward in kube-system/);
    rig.client.around = async (line, act) =>
      line.startsWith("list pods kube-system") ? Promise.reject(refusal(403)) : act();
    assert.equal((await doctor(rig)).controlPlane, undefined);
  });

  it("CP-32: asks the pod of its machine while no API server answers", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.client.around = () => Promise.reject(refusal(503));
    [rig.here, rig.says] = ["n2", { n2: problem("server-down") }];
    const { found, controlPlane } = await doctor(rig);
    assert.deepEqual([found, controlPlane.owners], [["DOC-50 Node h2"], ["h1"]]);
    assert.equal((await doctor(rig, "--context other")).controlPlane, undefined);
  });
});

describe("status and the control plane's address", () => {
  it("CP-33: shows the owner, the states and the problems without speakers", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    assert.equal((await rig.run(runStatus, inCluster)).status, 0);
    [rig.says, rig.states.h2] = [{ n2: problem("server-down", "\u001b[2J") }, "down"];
    const { status, out } = await rig.run(runStatus, inCluster);
    assert.match(
      out,
      /is on n1\n.*\n +n1 +owner +ready\n +n2 +- +down\n[^]*fix: fix server-down\n$/,
    );
    assert.deepEqual([status, out.includes("\u001b")], [1, false]);
  });

  it("CP-33: adds to the JSON of speakers, and a missing permission is no error", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.client.add(speakerPod("n1"), speakerPod("worker"));
    rig.speakerShows = (self, endpoint) => (endpoint === "status" ? [{ self }] : undefined);
    const owners = async (): Promise<unknown[]> => {
      const { status, out } = await rig.run(runStatus, `${inCluster} -o json`);
      return [status, ...JSON.parse(out).map((view: Plain) => view.controlPlane?.owners)];
    };
    assert.deepEqual(await owners(), [0, ["n1"], undefined]);
    rig.unreached = forbidden;
    assert.deepEqual(await owners(), [0, null, undefined]);
    // That n2 has no speaker is not why its pod was not asked.
    const { skipped } = await doctor(rig);
    assert.match(skipped.find(({ object }: Plain) => object === "Node n2").reason, /portforward/);
  });
});

describe("evacuate and the control plane's address", () => {
  it("CP-35: moves it without speakers, but not in a dry run, not from another node and not back", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    assert.match((await rig.run(runEvacuate, "n1 --dry-run")).out, /on n1, and can go to n2 or n3/);
    assert.deepEqual([rig.moves, rig.client.writes], [[], []]);
    const { status, out } = await rig.run(runEvacuate, "n1");
    assert.match(out, /is on n2 now.* Open connections go on[^]*may be switched off/);
    const later = [await rig.run(runEvacuate, "n1"), await rig.run(runRestore, "n1")];
    assert.deepEqual([status, ...later.map((run) => run.status)], [0, 0, 0]);
    assert.deepEqual(rig.moves, ["n1 POST /move"]);
  });

  it("CP-35: never chooses an evacuated node", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    await rig.run(runEvacuate, "n3");
    await rig.run(runEvacuate, "n1");
    const { status, err } = await rig.run(runEvacuate, "n2");
    assert.match(
      err,
      /no other node can serve it \(n1 evacuated; n3 evacuated\)[^]*metallb restore/,
    );
    assert.deepEqual([status, rig.moves], [1, ["n1 POST /move?to=h2"]]);
  });

  it("CP-35: a lost request is repeated, and a lost answer or a broken connection is no failure", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    rig.move = () => {
      if (rig.moves.length === 2)
        [rig.owner, rig.unreached] = ["h2", { n1: "EOF", n2: "EOF", n3: "EOF" }];
      return undefined;
    };
    rig.meanwhile = () => (rig.unreached = {});
    const { status, out } = await rig.run(runEvacuate, "n1");
    assert.match(out, /is on n2 now/);
    assert.equal(status, 0);
  });

  const failures: readonly (readonly [RegExp, (rig: ControlPlaneVerbs) => unknown])[] = [
    [
      /can serve it \(n2 down; n3 unready\)/,
      ({ states }) => Object.assign(states, { h2: "down", h3: "unready" }),
    ],
    [
      /no other node can serve it/,
      (rig) => (rig.says = { n1: { members: [{ name: "h2", state: "ready", faults: ["port"] }] } }),
    ],
    [/refuses the move \(not now\)/, (rig) => (rig.move = () => [409, { error: "not now" }])],
    [/no other pod has confirmed/, (rig) => (rig.move = () => [200, { moved: true }])],
  ];
  for (const [reason, prepare] of failures)
    it(`CP-35: changes nothing without --force: ${reason.source}`, async (context) => {
      const rig = new ControlPlaneVerbs(context);
      prepare(rig);
      const { status, err } = await rig.run(runEvacuate, "n1 --timeout 1");
      assert.match(err, reason);
      assert.deepEqual([status, rig.client.writes], [1, []]);
      const forced = await rig.run(runEvacuate, "n1 --timeout 1 --force");
      assert.match(forced.out, /But n1 may still have the address of the control plane/);
      assert.equal(forced.status, 0);
    });

  const notes: typeof failures = [
    [/of an earlier release/, (rig) => (rig.says = { n1: { problems: undefined } })],
    [/pods\/portforward/, (rig) => (rig.unreached = forbidden)],
    [/cannot be asked/, (rig) => (rig.unreached = { n1: "EOF" })],
  ];
  for (const [reason, prepare] of notes)
    it(`CP-35: evacuates the Services all the same, and says so: ${reason.source}`, async (context) => {
      const rig = new ControlPlaneVerbs(context);
      prepare(rig);
      for (const words of ["n1 --dry-run", "n1"]) {
        const { status, out } = await rig.run(runEvacuate, words);
        assert.match(out.slice(out.indexOf("But n1 may still have")), reason);
        assert.deepEqual([status, rig.moves], [0, []]);
      }
      assert.notDeepEqual(rig.client.writes, []);
    });

  it("CP-35: a dead node can be evacuated once the address is elsewhere", async (context) => {
    const rig = new ControlPlaneVerbs(context);
    [rig.owner, rig.unreached] = ["h2", { n1: "" }];
    delete rig.states.h1;
    assert.deepEqual([(await rig.run(runEvacuate, "n1")).status, rig.moves], [0, []]);
  });
});

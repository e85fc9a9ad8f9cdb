import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { KubePod, Node } from "../../model/kube/index.ts";
import type { MembersResponse } from "../../model/speaker-api/index.ts";
import { type NodeEvidence, nodeState, nodeStates, speakerPodsByNode } from "./index.ts";

const nodeThatIs = (status: string): Node => ({
  metadata: { name: "n1" },
  status: { conditions: [{ type: "Ready", status }] },
});
const podThatIs = (phase: string, containerStatuses: object[] = []): KubePod => ({
  metadata: { name: phase },
  spec: { nodeName: "n1" },
  status: { phase, containerStatuses },
});
const [node, lost] = [nodeThatIs("True"), nodeThatIs("Unknown")];
const [pod, pending] = [podThatIs("Running"), podThatIs("Pending")];
const waiting = { state: { waiting: { reason: "CrashLoopBackOff" } } };

describe("the state of a node", () => {
  const cases: readonly (readonly [string, Partial<NodeEvidence>, string])[] = [
    ["its pod runs", {}, "healthy"],
    [
      "only FRR crashes",
      { pod: podThatIs("Running", [{ name: "frr", ...waiting }, { name: "speaker" }]) },
      "healthy",
    ],
    ["it is not Ready, though its pod still counts as running", { node: lost }, "down"],
    [
      "it is not Ready, and left a status object",
      { node: lost, pod: pending, isNamedOwner: true },
      "down",
    ],
    ["the speakers found it dead before Kubernetes", { death: "no answer" }, "down"],
    ["it is not Ready, and the ring hears its speaker", { node: lost, ring: "alive" }, "notReady"],
    ["the ring has lost its speaker", { ring: "dead" }, "silent"],
    [
      "the ring has lost its speaker, which answers",
      { ring: "dead", answer: "answered" },
      "healthy",
    ],
    ["the ring waits for its speaker", { pod: "none", ring: { leftSeconds: 9 } }, "absent"],
    ["only its status objects tell", { pod: pending, isNamedOwner: true }, "absent"],
    [
      "the ring has stopped waiting",
      { pod: pending, ring: "dead", isNamedOwner: true },
      "noSpeaker",
    ],
    ["it has no pod", { pod: "none" }, "noSpeaker"],
    ["pods may not be read", { pod: "unknown" }, "unexamined"],
    ["its speaker may not be asked", { answer: { error: "forbidden" } }, "unexamined"],
  ];
  for (const [title, evidence, kind] of cases) {
    it(`ST-66: is ${kind} if ${title}`, () => {
      assert.equal(nodeState({ node, pod, ...evidence }).kind, kind);
    });
  }

  it("ST-66: is silent also after the ring has forgotten the member", () => {
    const ring = {
      members: [],
      changes: [{ what: "leave", member: "n1" }],
    } as unknown as MembersResponse;
    const view = { nodes: new Map([["n1", node]]), speakerPods: new Map([["n1", pod]]) };
    assert.equal(nodeStates(view, { rings: [ring] })("n1").kind, "silent");
  });

  it("ST-66: is not taken from a speaker that is cut off, nor from an evicted pod", () => {
    const seeing = (state: string) =>
      ({ members: [{ name: "n1", state }] }) as unknown as MembersResponse;
    const view = {
      nodes: new Map([["n1", node]]),
      speakerPods: speakerPodsByNode([pod, podThatIs("Failed")]),
    };
    const kindBy = (...states: string[]) =>
      nodeStates(view, { rings: states.map(seeing) })("n1").kind;
    assert.deepEqual(
      [kindBy("alive", "dead"), kindBy("dead", "alive"), kindBy("dead")],
      ["healthy", "healthy", "silent"],
    );
  });
});

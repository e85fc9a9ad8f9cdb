/** A Service that is announced by several protocols, one of which is defined only here. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Config } from "../../model/config/index.ts";
import type { Service } from "../../model/kube/index.ts";
import { advertisement, configOf, poolOf } from "../../../test/support/layer2-config.ts";
import { Layer2Protocol } from "./layer2-protocol.ts";
import type { Protocol } from "./protocol.ts";
import { Speaker } from "./speaker.ts";
import type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";
import type { ProtocolCommand } from "./protocol-commands.ts";

const key = "shop/web";
const web = (ip: string): Service => ({
  metadata: { name: "web", namespace: "shop", uid: "u" },
  spec: { type: "LoadBalancer" },
  status: { loadBalancer: { ingress: [{ ip }] } },
});

/** Every node with an endpoint of its own announces. */
const everywhere = (nodeName: string): Protocol<undefined, never> => ({
  name: "everywhere",
  decide: ({ endpoints }) =>
    endpoints.some((endpoint) => endpoint.nodeName === nodeName)
      ? { kind: "announce", payload: undefined }
      : { kind: "withdraw", reason: "noEndpointHere" },
});

function speakerOn(nodeName: string) {
  const options = { nodeName, ignoresExcludeLabel: false };
  const speaker = new Speaker<unknown, ProtocolCommand>({
    ...options,
    configName: "metallb-system/config",
    lbClass: "",
    awaitsMembers: false,
    protocols: [new Layer2Protocol({ ...options, hasGossip: false }), everywhere(nodeName)],
  });
  const step = (...events: SpeakerEvent[]): (SpeakerCommand<unknown> | ProtocolCommand)[] =>
    events.flatMap((event) => speaker.step(event));
  const config: Config = configOf(poolOf("lan", ["192.0.2.0/24"], [advertisement()]));
  step(
    { kind: "node", name: "n1", node: { metadata: { name: "n1" } } },
    { kind: "node", name: "n2", node: { metadata: { name: "n2" } } },
    { kind: "config", outcome: { kind: "accepted", config, warnings: [] } },
    { kind: "synced" },
  );
  const endpointsOn = (...nodes: string[]): SpeakerEvent => ({
    kind: "endpoints",
    key,
    endpoints: nodes.map((name) => ({ nodeName: name, isReady: true, canServe: true })),
  });
  return { speaker, step, endpointsOn };
}

const said = (commands: readonly (SpeakerCommand<unknown> | ProtocolCommand)[]) =>
  commands.flatMap((command) => {
    if (command.kind === "announce" || command.kind === "withdraw")
      return `${command.kind} ${command.announcement.protocol}`;
    return command.kind === "record-event" ? command.note.message : [];
  });

describe("several protocols", () => {
  it("each decide for themselves, with events and reasons of their own", () => {
    const service: SpeakerEvent = { kind: "service", key, service: web("192.0.2.1") };
    const started = ["n1", "n2"].map((name) => {
      const speaker = speakerOn(name);
      return { ...speaker, commands: speaker.step(speaker.endpointsOn("n1", "n2"), service) };
    });
    const layer2 = started.filter(({ speaker }) => speaker.announced.get(key)?.has("layer2"));
    assert.equal(layer2.length, 1);
    for (const { commands, speaker } of started) {
      const isOwner = speaker === layer2[0]?.speaker;
      assert.equal(said(commands).includes("announce layer2"), isOwner);
      assert.ok(said(commands).includes("announce everywhere"));
      assert.match(
        said(commands).join(),
        /announcing from node "n[12]" with protocol "everywhere"/,
      );
    }
    const { step, endpointsOn, speaker } = layer2[0]!;
    const withdrawn = step(endpointsOn("n3"));
    assert.deepEqual([...speaker.announced.get(key)!.keys()], ["layer2"]);
    assert.ok(said(withdrawn).includes("withdraw everywhere"));
    const log = withdrawn.find((command) => command.kind === "log" && "reason" in command.fields);
    assert.ok(log?.kind === "log");
    assert.deepEqual(
      [log.fields["reason"], log.fields["protocol"]],
      ["noEndpointHere", "everywhere"],
    );
  });

  it("L2-150: repeat no event for a changed pod, and after a change of the ring only the owner's", () => {
    const { step, endpointsOn } = speakerOn("n1");
    const service: SpeakerEvent = { kind: "service", key, service: web("192.0.2.1") };
    const members = (...names: string[]): SpeakerEvent => ({
      kind: "members",
      alive: new Set(names),
    });
    const reported = (event: SpeakerEvent) =>
      said(step(event)).flatMap((text) => /with protocol "(.*)"/.exec(text)?.[1] ?? []);
    step(members("n1"), endpointsOn("n1"));
    assert.deepEqual(reported(service), ["layer2", "everywhere"]);
    assert.deepEqual(reported(endpointsOn("n1", "n2")), []);
    assert.deepEqual(reported(members("n1", "n3")), ["layer2"]);
    assert.deepEqual(reported(service), ["layer2", "everywhere"]);
  });

  it("all withdraw a Service that was deleted, or has another address", () => {
    const { speaker, step, endpointsOn } = speakerOn("n1");
    step(endpointsOn("n1"), { kind: "service", key, service: web("192.0.2.1") });
    const moved = said(step({ kind: "service", key, service: web("192.0.2.9") }));
    assert.deepEqual(
      moved.filter((text) => text.endsWith("everywhere")),
      ["withdraw everywhere", "announce everywhere"],
    );
    step({ kind: "service", key, service: undefined });
    assert.deepEqual([...speaker.announced], []);
  });
});

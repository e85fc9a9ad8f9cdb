import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { knownService } from "../announcing/index.ts";
import { arePodsReplaced, portChoices, StartingNodes } from "./port-choices.ts";
import { parseAddress } from "../../protocols/ip/index.ts";

const ports = [
  { name: "web", port: 80 },
  { name: "dns", port: 53, protocol: "UDP" },
];
const known = knownService({
  metadata: { name: "web" },
  spec: { type: "LoadBalancer", ports },
  status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } },
});

/** A node's name with `~` is a terminating pod. */
const slice = (pods: string[], name = "web", addressType = "IPv4") => ({
  key: "any",
  addressType,
  addresses: [],
  ports: [{ name, port: 3000 }],
  endpoints: pods.map((pod) => ({
    nodeName: pod[0]!,
    isReady: !pod.endsWith("~"),
    canServe: true,
  })),
});

function choicesOn(
  self: string,
  slices: ReturnType<typeof slice>[],
  starting: string[] = [],
  absent = "",
) {
  const places = {
    family: 4,
    self,
    near: new Set("abcde"),
    isLeaving: (node: string) => node === "e",
    starting: new Set(starting),
    absent: new Set(absent),
  } as const;
  return portChoices(known, slices, places).map(({ port, first, second, isWithoutPod }) => [
    port,
    [...first.weights].join(" "),
    second && [...second.weights].join(" "),
    isWithoutPod,
  ]);
}

describe("BAL-2, FWD-3: the choices for a port", () => {
  it("are the nodes of the subnet whose pods have the port and the family", () => {
    const slices = [slice(["a", "b", "b", "z"]), slice(["c"], "dns"), slice(["d"], "web", "IPv6")];
    assert.deepEqual(choicesOn("a", slices), [
      [80, "a,1 b,2", "b,2", false],
      [53, "c,1", undefined, true],
    ]);
    assert.deepEqual(choicesOn("a", [slice(["z"])]), []);
  });

  it("have a terminating pod, or one on an evacuated node, only as the second one", () => {
    assert.deepEqual(choicesOn("a", [slice(["a", "e"])]), [[80, "a,1", "e,1", false]]);
    assert.deepEqual(choicesOn("a", [slice(["e"])]), [[80, "e,1", undefined, true]]);
    assert.deepEqual(choicesOn("a", [slice(["a", "b~"])]), [[80, "a,1", "b,1", false]]);
    assert.deepEqual(choicesOn("b", [slice(["a", "b~"])]), [[80, "a,1", "a,1", true]]);
  });

  it("leave out a node that got its pod without a speaker, unless no other pod is ready", () => {
    const nodes = new StartingNodes();
    const at = (ms: number, absent: string) => [
      ...nodes.of("web", [slice(["a", "b"])], ms, new Set(absent)),
    ];
    assert.deepEqual(
      [at(0, "b"), at(60_000, "ab"), at(61_000, ""), at(63_000, "")],
      [["b"], ["b"], ["b"], []],
    );
    assert.deepEqual(choicesOn("a", [slice(["a", "b"])], ["b"], "b"), [
      [80, "a,1", undefined, false],
    ]);
    assert.deepEqual(choicesOn("a", [slice(["a~", "b"])], ["b"], "b"), [[80, "b,1", "b,1", true]]);
  });

  it("leave out a node whose first pod is new, unless there is no other", () => {
    assert.deepEqual(choicesOn("a", [slice(["a", "b"])], ["b"]), [[80, "a,1", undefined, false]]);
    assert.deepEqual(choicesOn("a", [slice(["b"])], ["b"]), [[80, "b,1", undefined, true]]);
    const nodes = new StartingNodes();
    const at = (ms: number, ...pods: string[]) => [...nodes.of("web", [slice(pods)], ms)];
    assert.deepEqual(
      [at(0, "a"), at(10, "a", "a", "b"), at(2009, "a", "b"), at(2010, "a", "b")],
      [[], ["b"], ["b"], []],
    );
  });
});

describe("FWD-14: the pods of a node are being replaced", () => {
  const isReplaced = (pods: string[], starting = "") =>
    arePodsReplaced([slice(pods)], {
      self: "a",
      near: new Set("abc"),
      starting: new Set(starting),
    });

  it("while they terminate and another node has a ready one, or has just got it", () => {
    assert.deepEqual([isReplaced(["a~", "b"]), isReplaced(["a", "b"], "b")], [true, true]);
  });

  it("not at rest, and not if a client would find no better pod", () => {
    const cases = [["a", "b"], ["a~", "a", "b"], ["a~", "b~"], ["a~", "z"], ["b"]];
    assert.deepEqual(
      cases.filter((pods) => isReplaced(pods)),
      [],
    );
    assert.equal(isReplaced(["a", "b"], "a"), false);
  });
});

describe("BAL-2: the pods that count for a port", () => {
  const places = {
    family: 6,
    self: "a",
    near: new Set("abc"),
    isLeaving: () => false,
    starting: new Set("b"),
  } as const;
  const dual = knownService({
    metadata: { name: "web" },
    spec: {
      type: "LoadBalancer",
      ports: [{ port: 80 }, { port: 81, protocol: "DCCP" }],
      sessionAffinity: "ClientIP",
    },
    status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }, { ip: "fd00::1" }] } },
  });
  const choicesWith = (...pods: string[]) =>
    portChoices(
      dual,
      [{ ...slice(pods, "", "IPv6"), ports: [{ name: "other", port: 1 }, { port: 3000 }] }],
      places,
    );

  it("give both choices for the address of the family, with the Service's affinity", () => {
    const choice = (kind: string, weights: object) => ({
      family: 6,
      kind,
      hasAffinity: true,
      weights: new Map(Object.entries(weights)),
    });
    assert.deepEqual(choicesWith("a", "c"), [
      {
        ip: parseAddress("fd00::1"),
        port: 80,
        protocol: "TCP",
        first: choice("first", { a: 1, c: 1 }),
        second: choice("second", { c: 1 }),
        isWithoutPod: false,
        isSole: false,
      },
    ]);
    assert.equal(choicesWith("a", "a")[0]?.isSole, true);
  });

  it("include a new pod at once if it is ready and all others terminate", () => {
    const firstOf = (...pods: string[]) => choicesOn("a", [slice(pods)], ["b"])[0]?.[1];
    assert.deepEqual(
      [firstOf("a~", "b"), firstOf("a~", "b~"), firstOf("a~", "c", "b")],
      ["b,1", "a,1", "c,1"],
    );
  });

  it("FWD-12: wait for its kube-proxy where a connection would not go on from there, unless its speaker is absent", () => {
    const firstOf = (service: typeof known, more: object) => {
      const [choices] = portChoices(service, [slice(["a~", "b"])], {
        ...places,
        family: 4,
        ...more,
      });
      return [...choices!.first.weights.keys()].join();
    };
    const limited = { ...known, view: { ...known.view, sourceRanges: ["10.0.0.0/8"] } };
    assert.deepEqual(
      [
        firstOf(known, { hasIpvs: true }),
        firstOf(limited, {}),
        firstOf(limited, { absent: new Set("b") }),
      ],
      ["a", "a", "b"],
    );
  });

  it("are new from the moment in which they can serve, unless the Service is new too", () => {
    const nodes = new StartingNodes();
    const notServing = {
      ...slice([]),
      endpoints: [{ nodeName: "a", isReady: false, canServe: false }],
    };
    nodes.of("web", [notServing], 0);
    assert.deepEqual([...nodes.of("web", [slice(["a"])], 5000)], ["a"]);
    nodes.forget("web");
    assert.deepEqual([...nodes.of("web", [slice(["a"])], 5000)], []);
  });
});

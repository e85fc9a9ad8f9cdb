/** Whole verbs with the pods of the control plane's address: it plays `kubectl port-forward` and the pods' HTTP endpoints. */
import { EventEmitter } from "node:events";
import type { TestContext } from "node:test";
import type { ControlPlaneStatus } from "../../src/model/speaker-api/index.ts";
import { http } from "../../src/platform/http/index.ts";
import type { Plain } from "./doctor-world.ts";
import { VerbRig } from "./verb-rig.ts";

const nodes = ["n1", "n2", "n3"];
const address = "192.0.2.200";

/** The host name of Node n1 is h1. A cluster with nothing but these pods, of which that on n1 has the address. */
export class ControlPlaneVerbs extends VerbRig {
  owner = "h1";
  /** The members of the ring, by host name. */
  states: Plain = { h1: "ready", h2: "ready", h3: "ready" };
  /** By Node, what its pod says otherwise. */
  says: Record<string, Partial<ControlPlaneStatus>> = {};
  /** By Node, the error of kubectl; empty: it hangs. */
  unreached: Record<string, string> = {};
  /** The Node whose pod answers on this machine. */
  here: string | undefined;
  readonly moves: string[] = [];
  /** Undefined: the connection breaks. */
  move = (): readonly [status: number, body: object] | undefined => {
    this.owner = "h2";
    return [200, { owner: "h2", moved: true, keepsConnections: true, message: "moved" }];
  };

  constructor(context: TestContext) {
    super(context);
    const conditions = [{ type: "Ready", status: "True" }];
    const metadata = {
      namespace: "kube-system",
      labels: { component: "metallb-control-plane" },
      annotations: { "metallb-ts/control-plane-address": address },
    };
    this.reset(
      ...nodes.flatMap((name) => [
        { kind: "Node", metadata: { name }, status: { conditions } },
        {
          kind: "Pod",
          metadata: { ...metadata, name: `metallb-control-plane-${name}` },
          spec: { nodeName: name },
          status: { phase: "Running", conditions },
        },
      ]),
    );
    const ofSpeaker = this.play;
    this.play = (child) => {
      const node = /kube-system port-forward .*-(n\d) :17474$/.exec(child.words.join(" "))?.[1];
      if (node === undefined) return ofSpeaker(child);
      const error = this.unreached[node];
      if (error === undefined) child.stdout.emit("data", `127.0.0.1:${node[1]} -> 17474`);
      else if (error !== "") child.end(1, "", error);
    };
    this.standIns.put(http, { get: this.#request.bind(this) });
  }

  statusOf(node: string): ControlPlaneStatus {
    const members = Object.entries<Plain>(this.states).map(([name, state]) => ({ name, state }));
    const { owner } = this;
    return {
      self: `h${node[1]}`,
      addresses: [address],
      owner,
      members,
      problems: [],
      ...this.says[node],
    };
  }

  #answer(method: string, { port, pathname, search }: URL): readonly [number, object] | undefined {
    const node = port === "17474" ? this.here : nodes[Number(port) - 1];
    if (node === undefined || node in this.unreached) return undefined;
    if (`${method} ${pathname}` === "GET /status") return [200, this.statusOf(node)];
    this.moves.push(`${node} ${method} ${pathname}${search}`);
    return this.move();
  }

  #request(url: string, { method }: Plain, onResponse: (response: EventEmitter) => void) {
    const request = new EventEmitter();
    const end = (): unknown => {
      const [statusCode, body] = this.#answer(method, new URL(url)) ?? [];
      if (body === undefined) return request.emit("error", new Error("socket hang up"));
      const response = Object.assign(new EventEmitter(), { statusCode });
      onResponse(response);
      response.emit("data", Buffer.from(JSON.stringify(body)));
      return response.emit("end");
    };
    queueMicrotask(end);
    return request;
  }
}

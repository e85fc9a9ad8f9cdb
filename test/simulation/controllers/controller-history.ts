/**
 * A seeded history of two controllers: their real Lease, client, watches and state machine, on the embedded API server in
 * simulated time. Services come and go, while the controllers are paused, killed and replaced, and their links fail.
 */
import type { Server } from "node:http";
import { mock } from "node:test";
import { openApiServer } from "../../../sandbox/apiserver/index.ts";
import { parseControllerFlags } from "../../../src/controller/flags.ts";
import { openAllocation } from "../../../src/controller/main.ts";
import type { Lease } from "../../../src/ipam/assignment/index.ts";
import { shownIn } from "../../../src/ipam/assignment/shown-addresses.ts";
import type { Service, WatchEvent } from "../../../src/model/kube/index.ts";
import type { HttpCall } from "../../../src/platform/kube/http-call.ts";
import { KubeClient } from "../../../src/platform/kube/index.ts";
import { KubeTransport } from "../../../src/platform/kube/kube-transport.ts";
import { Metrics } from "../../../src/platform/metrics/index.ts";
import { silentLogger } from "../../../src/platform/process/index.ts";
import { collectionOf, metallbManifest } from "../../support/metallb-cluster.ts";
import { seededRandom } from "../seeded-random.ts";
import { linkFaults, serve, SimulatedLink } from "./simulated-link.ts";
import { type SimulatedProcess, SimulatedTime } from "./virtual-time.ts";

const namespace = "metallb-system";
const services = "/api/v1/namespaces/default/services";
/** More Services than addresses, as a late write does most harm to a Service that the next holder leaves waiting. */
const names = ["a", "b", "c", "d", "e"];
const poolSize = 3;
const rounds = 12;
const longestFaultMs = 12_000;
/** Longer than a Lease of a slow API server, and than the pause of a watch after many failures. */
const healingMs = 100_000;
const faults = [...linkFaults, "late requests", "pause", "kill", "stop"] as const;

interface Controller extends SimulatedProcess {
  readonly name: string;
  readonly link: SimulatedLink;
  stop?: () => Promise<void>;
}

export interface HistoryResult {
  /** Each begins with the invariant that was broken. */
  readonly violations: readonly string[];
  readonly takeovers: number;
  readonly allocations: number;
  readonly transcript: readonly string[];
}

export async function runControllerHistory(seed: number): Promise<HistoryResult> {
  const { server, close } = await openApiServer({ dataFile: ":memory:" });
  const time = new SimulatedTime(seededRandom(seed));
  const history = new History(server, time);
  time.replace(KubeTransport.prototype, { send: (call: HttpCall) => history.send(call) });
  const pings = mock.getter(KubeTransport.prototype, "hasPings", () => true);
  try {
    await history.run();
    return history;
  } finally {
    pings.mock.restore();
    time.restore();
    await close();
  }
}

const pick = <T>(choices: readonly T[]): T => choices[Math.floor(Math.random() * choices.length)]!;

class History implements HistoryResult {
  readonly violations: string[] = [];
  readonly transcript: string[] = [];
  takeovers = 0;
  allocations = 0;
  readonly #server: Server;
  readonly #time: SimulatedTime;
  readonly #started = new Map<string, Controller>();
  #running: Controller[] = [];
  #holder = "";
  /** The address of each stored Service, by its uid. */
  readonly #addresses = new Map<string, string | undefined>();

  constructor(server: Server, time: SimulatedTime) {
    this.#server = server;
    this.#time = time;
  }

  send(call: HttpCall) {
    return this.#started.get(String(call.headers["x-controller"]))!.link.send(call);
  }

  async run(): Promise<void> {
    await this.#install();
    this.#running = [this.#start(), this.#start()];
    await this.#time.pass(3000);
    for (let round = 0; round < rounds; round++) {
      // So that faults also meet a Lease that rests.
      if (round % 3 === 2) await this.#time.pass(Math.random() * 9000);
      const holder = this.#running.find(({ name }) => this.#holds(name));
      const victim = Math.random() < 0.8 && holder ? holder : pick(this.#running);
      // A fault that begins just after a change meets the writes that the change causes.
      this.#time.after(Math.random() * 60, () => this.#strike(victim));
      for (let changes = 0; changes < 5; changes++) {
        await this.#changeService(pick(names));
        await this.#time.pass(Math.random() * (changes < 3 ? 40 : 5000));
      }
    }
    await this.#time.pass(1.5 * longestFaultMs);
    const endMs = this.#time.nowMs + healingMs;
    while (this.#unusedCount() > 0 && this.#time.nowMs < endMs) await this.#time.pass(1000);
    if (this.#unusedCount() > 0) this.#violate("address lost: a Service waits, and one is free");
  }

  /** How many addresses a waiting Service could get. */
  #unusedCount(): number {
    const given = [...this.#addresses.values()].filter(Boolean).length;
    return Math.min(poolSize, this.#addresses.size) - given;
  }

  #strike(controller: Controller): void {
    const [fault, ms] = [pick(faults), 500 + Math.random() * longestFaultMs];
    this.#note(`${controller.name}: ${fault} for ${Math.round(ms)} ms`);
    if (fault === "pause") {
      controller.pausedUntilMs = Math.max(controller.pausedUntilMs, this.#time.nowMs + ms);
    } else if (fault === "kill" || fault === "stop") {
      const end = (): number => (controller.pausedUntilMs = Infinity);
      if (fault === "kill") end();
      else this.#time.after(1, () => void controller.stop?.().then(end), controller);
      this.#running = [...this.#running.filter((other) => other !== controller), this.#start()];
    } else controller.link.fail(fault, ms);
  }

  #start(): Controller {
    const name = `controller-${this.#started.size}`;
    const owner = { name, pausedUntilMs: 0 };
    const onSend = ({ method, path }: HttpCall): void => {
      if (method === "GET" || path.includes("/leases")) return;
      this.#note(`${name} sends ${method} ${path}`);
      if (!this.#holds(name)) this.#violate(`write without the Lease: ${name} ${method} ${path}`);
    };
    const link = new SimulatedLink({ server: this.#server, time: this.#time, owner, onSend });
    const controller: Controller = Object.assign(owner, { link });
    this.#started.set(name, controller);
    this.#time.after(Math.random() * 1000, () => this.#runProgram(controller), controller);
    return controller;
  }

  #runProgram(controller: Controller): void {
    const { name } = controller;
    const parsed = parseControllerFlags([], {});
    if (!parsed.ok) throw new Error("the default flags are refused");
    const headers = { "x-controller": name };
    const client = new KubeClient({ server: "http://api", origin: "the simulation", headers });
    const context = { flags: parsed.values, env: {}, logger: silentLogger, client, namespace };
    const { roles, lease } = openAllocation(
      { ...context, processInterface: "modern" },
      new Metrics(),
      {
        metadata: { name, uid: name },
      },
    );
    roles.failed.catch((error: Error) => this.#violate(`crash: ${error.stack}`));
    controller.stop = () => lease.release(roles);
    lease.start();
  }

  #holds(name: string): boolean {
    return this.#holder.startsWith(`${name}_`);
  }

  async #install(): Promise<void> {
    for (const object of metallbManifest()) {
      const isNeeded = /^(metallb-system$|ipaddresspools\.|configurationstates\.)/;
      if (isNeeded.test(object.metadata.name))
        await this.#request("POST", collectionOf(object), object);
    }
    await this.#time.pass(10);
    const pool = {
      apiVersion: "metallb.io/v1beta1",
      kind: "IPAddressPool",
      metadata: { name: "lan", namespace },
      spec: { addresses: [`192.0.2.1-192.0.2.${poolSize}`] },
    };
    await this.#request("POST", collectionOf(pool), pool);
    this.#watch<Service>(services, (event) => this.#check(event));
    this.#watch<Lease>("/apis/coordination.k8s.io/v1/leases", ({ object }) => {
      const holder = (object as Lease).spec?.holderIdentity ?? "";
      if (holder === this.#holder) return;
      this.#note(`the Lease goes to "${holder.split("_")[0]}"`);
      if (holder !== "") this.takeovers++;
      this.#holder = holder;
    });
  }

  /** Creates the Service, deletes it, or does both in a row. */
  async #changeService(name: string): Promise<void> {
    const existed = (await this.#request("DELETE", `${services}/${name}`)) === 200;
    if (existed && Math.random() < 0.7) return;
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    await this.#request("POST", services, { metadata: { name }, spec });
  }

  #check({ type, object }: WatchEvent<Service>): void {
    const { metadata, spec } = object as Service;
    if (spec.type !== "LoadBalancer") return;
    const { name, uid = "" } = metadata;
    const [before, address] = [this.#addresses.get(uid), shownIn(object as Service) || undefined];
    this.#note(`${name} is ${type} with ${address}`);
    this.#addresses.delete(uid);
    if (type === "DELETED") return;
    if (before !== undefined && address !== before)
      this.#violate(`address changed: ${name} from ${before} to ${address}`);
    if (address !== undefined && [...this.#addresses.values()].includes(address))
      this.#violate(`address twice: ${address}`);
    if (address !== before) this.allocations++;
    this.#addresses.set(uid, address);
  }

  #watch<T>(path: string, onEvent: (event: WatchEvent<T>) => void): void {
    const call = { method: "GET", path: `${path}?watch=true`, headers: {} };
    const write = (text: string): void => {
      for (const line of text.trim().split("\n")) onEvent(JSON.parse(line));
    };
    serve(this.#server, call, { begin() {}, write, end() {} });
  }

  /** Resolves to the HTTP status. */
  async #request(method: string, path: string, body?: object): Promise<number> {
    const headers = { "content-type": "application/json" };
    const call = { method, path, headers, ...(body && { body: JSON.stringify(body) }) };
    let status = 0;
    serve(this.#server, call, { begin: (code) => (status = code), write() {}, end() {} });
    await this.#time.pass(2);
    if (status === 0) throw new Error(`no answer to ${method} ${path}`);
    return status;
  }

  #note(text: string): void {
    this.transcript.push(`${this.#time.nowMs.toFixed(0)} ms: ${text}`);
  }

  #violate(text: string): void {
    this.#note(text);
    this.violations.push(text);
  }
}

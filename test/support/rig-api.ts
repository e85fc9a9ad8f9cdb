/** Answers the requests of every `KubeClient` as a test says, without a network. */
import {
  KubeApiError,
  KubeClient,
  type ReadinessAnswer,
  type ResourceRef,
} from "../../src/platform/kube/index.ts";
import type { StandIns } from "./stand-ins.ts";

export interface RigRequest {
  readonly server: string;
  /** Such as `get endpointslices shop/web` or `list pods`. */
  readonly line: string;
  readonly body?: unknown;
  readonly options?: unknown;
}

export const apiRefusal = (status: number, message = "refused"): KubeApiError =>
  new KubeApiError(message, { code: "ERR_KUBE_REFUSED", status, reason: "" });

export class RigApi {
  /** Without watches and checks of readiness. */
  readonly requests: RigRequest[] = [];
  /** The servers of the clients that were closed. */
  readonly closed: string[] = [];
  /** The object, or the items of a list. Undefined: the list is empty, the object is not found, the write succeeds. */
  respond: (request: RigRequest) => unknown = () => undefined;
  askReadiness: (client: KubeClient, timeoutMs: number) => Promise<ReadinessAnswer> = async () => ({
    status: 200,
    failed: [],
  });
  /** The resources whose watch is forbidden. */
  readonly unwatchable = new Set<string>();
  readonly #watches = new Set<{ plural: string; take: (event: unknown) => void }>();

  constructor(standIns: StandIns) {
    type Parts = (...rest: never[]) => { name?: string; body?: unknown; options?: unknown };
    const withClient = (call: (client: KubeClient, ...rest: never[]) => unknown) =>
      function (this: KubeClient, ...rest: never[]) {
        return call(this, ...rest);
      };
    const verb = (name: string, partsOf: Parts) =>
      withClient((client, ref, ...rest) => this.#request(client, name, ref, partsOf(...rest)));
    standIns.put(KubeClient.prototype, {
      list: verb("list", (options) => ({ options })),
      get: verb("get", (name) => ({ name })),
      delete: verb("delete", (name, options) => ({
        name,
        ...((options as unknown) !== undefined && { options }),
      })),
      create: verb("create", (body) => ({ body })),
      update: verb("update", (name, body) => ({ name, body })),
      patch: verb("patch", (name, body, options) => ({ name, body, options })),
      watch: this.#watch.bind(this),
      askReadiness: withClient((client, timeoutMs) => this.askReadiness(client, timeoutMs)),
      close: withClient(async (client) => void this.closed.push(client.connection.server)),
    });
  }

  /** The resources that are being watched. */
  get watched(): string[] {
    return [...this.#watches].map(({ plural }) => plural);
  }

  /** The lines of the requests since the last call. */
  takeLines(): string[] {
    return this.requests.splice(0).map(({ line }) => line);
  }

  /** Watches take one event in each turn of the clock. */
  emit(plural: string, type: "ADDED" | "MODIFIED" | "DELETED", object: object): void {
    for (const watch of this.#watches) if (watch.plural === plural) watch.take({ type, object });
  }

  async #request(
    { connection: { server } }: KubeClient,
    verb: string,
    { plural, namespace }: ResourceRef,
    { name, ...rest }: { name?: string },
  ): Promise<unknown> {
    const place = [namespace, name].filter(Boolean).join("/");
    const request = { server, line: `${verb} ${plural} ${place}`.trim(), ...rest };
    this.requests.push(request);
    const found = await this.respond(request);
    if (verb === "list") return { items: found ?? [], resourceVersion: "1" };
    if (verb === "get" && found === undefined) throw apiRefusal(404);
    return found;
  }

  async *#watch({ plural }: ResourceRef, options: { onOpen?(): void }, signal: AbortSignal) {
    if (this.unwatchable.has(plural)) throw apiRefusal(403);
    options.onOpen?.();
    const watch = { plural, take: (_event: unknown): void => {} };
    this.#watches.add(watch);
    signal.addEventListener("abort", () => this.#watches.delete(watch));
    for (;;) yield await new Promise((take) => (watch.take = take));
  }
}

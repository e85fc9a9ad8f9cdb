/**
 * Writes the results of wire checks into the conditions of ServiceL2Status objects, also into those of other nodes: an
 * owner cannot check its own addresses.
 */

import { type Condition, type ServiceL2Status, resourceOf } from "../../model/kube/index.ts";
import type { KubeClient, ResourceRef } from "../../platform/kube/index.ts";
import { type Logger, monotonicMs, timestampOfSecond } from "../../platform/process/index.ts";
import { ApiFailures, ObjectKeeper } from "../../daemon/index.ts";
import { mergeConditions, statusesAbout } from "../../model/status/index.ts";
import type { WireCondition } from "../../announce/wire-checks/index.ts";
import { GatheringQueue, type GatheringOptions } from "../core/gathering-queue.ts";

/** The owner creates the object. This many reads wait for it, with doubling pauses: about 3 minutes in all. */
const maxTries = 16;
/** An API server whose CRD has no conditions drops them. Writing pauses for this time then. */
const prunedMs = 600_000;
/**
 * Services for each list request. The API server scans all objects of the kind for every list, even if it returns few.
 */
const maxTogether = 50;
/** Changes are gathered for 100 ms, and up to a hundred Services are written at once. */
const burst = { gatherMs: 100, atOnce: 100, maxTries };
/** Ten writes a second: forged answers must not keep the API server busy. */
const urgentPace = { ...burst, everyMs: 100, roundMs: 500 };
const changePace = { ...burst, everyMs: 100, roundMs: 5000 };
/**
 * Conditions from before the start are mostly written already. They follow a little behind the first port checks, so one
 * write has all results of a Service, and the speaker rests soon after these checks.
 */
const initialPace = { ...burst, everyMs: 125, roundMs: 6250 };

/** `initial`: the condition held when this speaker started, and waits unless the object says otherwise. */
export type Priority = "change" | "initial";

/** Status objects by `keyOf`. */
type Found = Map<string, ServiceL2Status>;

interface Wanted {
  readonly node: string;
  /** At most one of each type. */
  readonly conditions: readonly WireCondition[];
  /** The queue in which the Service waits. */
  readonly lane: ObjectKeeper<Found>;
}

export interface ConditionWriterOptions {
  readonly client: Pick<KubeClient, "list" | "pages" | "patch">;
  readonly logger: Logger;
  readonly namespace: string;
}

export class ConditionWriter {
  readonly #client: ConditionWriterOptions["client"];
  readonly #logger: Logger;
  readonly #ref: ResourceRef;
  readonly #wanted = new Map<string, Wanted>();
  readonly #failures = new ApiFailures((error) => {
    const msg = "conditions of service statuses cannot be written, trying again";
    this.#logger.warn({ op: "reportWire", error, msg });
  });
  /** Problems do not wait behind ten thousand Services without one. */
  readonly #urgent = this.#openLane(urgentPace);
  readonly #changes = this.#openLane(changePace);
  readonly #initial = this.#openLane(initialPace);
  /** Reads all status objects once. Its key is the name of this node. */
  readonly #earlier = new ObjectKeeper({
    read: ([node = ""]) => this.#readAll(node),
    next: () => undefined,
    failures: this.#failures,
  });
  readonly #keepers = [this.#urgent, this.#changes, this.#initial, this.#earlier];
  /**
   * Services whose status object shows a problem that this speaker has neither confirmed nor cleared yet. An earlier
   * run or another speaker wrote it.
   */
  readonly #unconfirmed = new Set<string>();
  #prunedUntilMs = 0;

  constructor({ client, logger, namespace }: ConditionWriterOptions) {
    this.#client = client;
    this.#logger = logger;
    this.#ref = resourceOf("ServiceL2Status", namespace);
    for (const keeper of this.#keepers) keeper.start();
  }

  stop(): void {
    for (const keeper of this.#keepers) keeper.stop();
  }

  /** Sets a condition of the Service that `node` announces. */
  set(
    service: string,
    node: string,
    condition: WireCondition,
    priority: Priority = "change",
  ): void {
    const earlier = this.#wanted.get(service);
    const kept = earlier?.node === node ? earlier.conditions : [];
    const others = kept.filter(({ type }) => type !== condition.type);
    const isUrgent = isConflict(condition) || [condition, ...kept].some(isFailure);
    const isChange = priority === "change" || earlier?.lane === this.#changes;
    const lane = isUrgent ? this.#urgent : this.#laneWithoutProblem(service, isChange);
    // A new owner has another object, so the pauses start anew.
    if (earlier?.node !== node || earlier.lane !== lane) earlier?.lane.forget(service);
    this.#wanted.set(service, { node, conditions: others.concat(condition), lane });
    lane.check(service);
  }

  #laneWithoutProblem(service: string, isChange: boolean): ObjectKeeper<Found> {
    return isChange || this.#unconfirmed.has(service) ? this.#changes : this.#initial;
  }

  /** Another speaker writes the conditions of the Service now, or no node announces it. */
  forget(service: string): void {
    this.#wanted.get(service)?.lane.forget(service);
    this.#wanted.delete(service);
    this.#unconfirmed.delete(service);
  }

  /**
   * Reads the conditions from before the start. Conflicts of this node, `node`, that are no longer known are cleared.
   * Services whose object shows another problem get their conditions without delay.
   */
  readEarlier(node: string): void {
    this.#earlier.check(node);
  }

  async #readAll(self: string): Promise<void> {
    for await (const page of this.#client.pages<ServiceL2Status>(this.#ref)) {
      for (const object of page) this.#takeEarlier(object, self);
    }
  }

  #takeEarlier(object: ServiceL2Status, self: string): void {
    const { service, node } = subjectOf(object);
    const problems = (object.status?.conditions ?? []).filter((condition) => isFailure(condition));
    const wanted = this.#wanted.get(service);
    const isKnown = wanted?.conditions.some(isConflict) === true;
    if (node === self && problems.some(isConflict) && !isKnown) this.set(service, self, noConflict);
    if (!problems.some((problem) => !isConflict(problem))) return;
    if (wanted === undefined) this.#unconfirmed.add(service);
    else for (const condition of wanted.conditions) this.set(service, wanted.node, condition);
  }

  #openLane(pace: GatheringOptions): ObjectKeeper<Found> {
    const lane: ObjectKeeper<Found> = new ObjectKeeper<Found>({
      read: (services) => this.#find(services),
      // The Service may have moved to another queue.
      next: (service, found) =>
        this.#wanted.get(service)?.lane === lane ? this.#next(service, found) : undefined,
      together: maxTogether,
      queue: new GatheringQueue(pace),
      failures: this.#failures,
    });
    return lane;
  }

  async #find(services: readonly string[]): Promise<Found> {
    if (this.#isPruned()) return new Map();
    const labelSelector = statusesAbout(services);
    const { items } = await this.#client.list<ServiceL2Status>(this.#ref, { labelSelector });
    return new Map(items.map((object) => [keyOf(subjectOf(object)), object]));
  }

  #next(service: string, found: Found): Promise<void> | "early" | undefined {
    const wanted = this.#wanted.get(service);
    if (wanted === undefined || this.#isPruned()) return undefined;
    const object = found.get(keyOf({ service, node: wanted.node }));
    if (object === undefined) return "early";
    const earlier = object.status?.conditions ?? [];
    // "Not checked" only replaces an earlier result. A single node would otherwise write it for each Service.
    const updates = wanted.conditions.filter(
      ({ type, reason }) =>
        reason !== "NotChecked" || earlier.some((condition) => condition.type === type),
    );
    const conditions = mergeConditions(earlier, updates, timestampOfSecond());
    if (conditions !== undefined) return this.#write(object, conditions, found);
    if (!earlier.some(isFailure)) this.#unconfirmed.delete(service);
    // Services without a problem are not kept in memory: there may be ten thousand.
    if (!wanted.conditions.some(isFailure)) this.#wanted.delete(service);
    return undefined;
  }

  async #write(object: ServiceL2Status, conditions: Condition[], found: Found): Promise<void> {
    const { name, resourceVersion } = object.metadata;
    // The patch names the version that was read, because a merge patch replaces the whole list.
    const patch = { metadata: { resourceVersion }, status: { conditions } };
    const options = { type: "merge", subresource: "status" } as const;
    const written = await this.#client.patch<ServiceL2Status>(this.#ref, name, patch, options);
    found.set(keyOf(subjectOf(object)), written);
    if (written.status?.conditions === undefined) this.#logPruned();
  }

  #isPruned(): boolean {
    return monotonicMs() < this.#prunedUntilMs;
  }

  #logPruned(): void {
    this.#prunedUntilMs = monotonicMs() + prunedMs;
    const msg =
      "the CustomResourceDefinition of ServiceL2Status has no conditions (MetalLB's has none, metallb-ts has them), so " +
      "results of wire checks are only in events, in metrics and in metallb status";
    this.#logger.info({ op: "reportWire", msg });
  }
}

interface StatusSubject {
  readonly service: string;
  readonly node: string | undefined;
}

/**
 * The Service and the node that an object is about. They stand in its status, whose fields the API server makes
 * immutable.
 */
function subjectOf({ status = {} }: ServiceL2Status): StatusSubject {
  const { serviceNamespace, serviceName, node } = status;
  return { service: `${serviceNamespace}/${serviceName}`, node };
}

function keyOf({ service, node = "" }: StatusSubject): string {
  return `${service} ${node}`;
}

type ConditionState = Pick<Condition, "type" | "status">;

function isConflict({ type }: ConditionState): boolean {
  return type === "Conflict";
}

function isFailure(condition: ConditionState): boolean {
  return condition.status === (isConflict(condition) ? "True" : "False");
}

export const noConflict: WireCondition = {
  type: "Conflict",
  status: "False",
  reason: "NobodyElse",
  message: "no other machine was heard with its addresses lately",
};

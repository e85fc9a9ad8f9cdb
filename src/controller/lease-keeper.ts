/** Connects the decision who allocates to the API server: reads, writes and watches the Lease. */

import { setMaxListeners } from "node:events";
import {
  answerOfError,
  LeaderElection,
  type Lease,
  type LeaseAnswer,
  leaderLeaseName,
  type LeaseRequest,
  type ControllerRole,
} from "../ipam/assignment/index.ts";
import {
  Informer,
  KubeApiError,
  type KubeClient,
  type ResourceRef,
} from "../platform/kube/index.ts";
import {
  monotonicMs,
  NamedTimers,
  timestamp,
  type Logger,
  within,
} from "../platform/process/index.ts";
import { ownedByDeployment } from "./owner-reference.ts";
import { resourceOf } from "../model/kube/index.ts";

export interface LeaseOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly namespace: string;
  /** Controllers of different classes serve different Services, so each class has its own Lease. */
  readonly loadBalancerClass: string;
  /** Differs for each process. */
  readonly identity: string;
  /** The Deployment that owns the Lease, which is deleted with it; empty if unknown. */
  readonly deployment: string;
  readonly onTerm: (term: Term) => void;
}

/** The time in which a controller has one role. */
export interface Term {
  readonly role: ControllerRole;
  /** Each try of a write waits until the Lease allows it, and all requests end with the term (K8S-10). */
  readonly client: KubeClient;
  /** The holder before did not release the Lease. */
  readonly followsFailure: boolean;
}

/** What has to end before the Lease is released. */
export interface LeaseUser {
  stop(): Promise<void>;
  /** Whether none of its writes to Services can still arrive. */
  readonly isSettled: boolean;
}

export class LeaseKeeper {
  readonly #options: LeaseOptions;
  readonly #name: string;
  readonly #ref: ResourceRef;
  readonly #machine: LeaderElection;
  readonly #timers = new NamedTimers<"work">(() => this.#work());
  #informer: Informer<Lease> | undefined;
  #underWay: Promise<void> | undefined;
  #answered = Promise.withResolvers<void>();
  #role: ControllerRole = "undecided";
  #lastError: unknown;
  #isRunning = false;
  #isEnding = false;
  #term = new AbortController();

  constructor(options: LeaseOptions) {
    const { namespace, loadBalancerClass, identity } = options;
    this.#options = options;
    this.#name = leaderLeaseName(loadBalancerClass);
    this.#ref = resourceOf("Lease", namespace);
    this.#machine = new LeaderElection(this.#name, identity);
  }

  start(): void {
    this.#isRunning = true;
    this.#work();
  }

  get isAllocating(): boolean {
    return this.#machine.isAllocating;
  }

  /** Undefined if a write may be sent now. Else a promise after which to ask again. */
  untilWritable(): Promise<void> | undefined {
    const mayWrite = this.#machine.mayWrite(monotonicMs());
    this.#work();
    return mayWrite ? undefined : this.#answered.promise;
  }

  /** Stops, and gives the Lease up after the last write, so that the next controller need not wait for its end (K8S-11). */
  async release(user: LeaseUser): Promise<void> {
    this.#isEnding = true;
    await within(lastWritesTimeoutMs, user.stop());
    const { isSettled } = user;
    this.#endTerm();
    this.#isRunning = false;
    this.#timers.cancelAll();
    this.#informer?.stop();
    const releasing = async (): Promise<void> => {
      await this.#underWay;
      // A standby may have written its annotation since the last version that is known here.
      for (let tries = 0; tries < 3; tries++) {
        // A Lease that expires tells the next holder that a write may still arrive (K8S-25).
        const lease = isSettled ? this.#machine.resign() : this.#machine.letExpire(leaseTime());
        if (lease === undefined) return;
        const answer = await this.#answerTo({ kind: "hold", lease }, this.#options.client);
        if (answer.kind !== "conflict") return;
        await this.#send({ kind: "read" });
      }
    };
    await within(releaseTimeoutMs, releasing());
  }

  #work(): void {
    if (!this.#isRunning) return;
    this.#followRole();
    if (this.#underWay !== undefined) return;
    const nowMs = monotonicMs();
    const next = this.#machine.next(nowMs, leaseTime());
    if (next === Infinity) return;
    if (typeof next === "number") return this.#timers.set("work", next - nowMs);
    this.#underWay = this.#send(next).then(() => {
      this.#underWay = undefined;
      this.#work();
      this.#answered.resolve();
      this.#answered = Promise.withResolvers();
    });
  }

  async #send(request: LeaseRequest): Promise<void> {
    const sentMs = monotonicMs();
    const givenUp = new AbortController();
    const client = this.#options.client.limitedBy({ signal: givenUp.signal });
    const answer = await within(this.#machine.timeoutMs, this.#answerTo(request, client));
    // Else the client would send it again after a pause that a busy server has asked for.
    givenUp.abort(endedError("the API server does not answer in time"));
    if (answer === undefined) this.#lastError = givenUp.signal.reason;
    const { isFailing: wasFailing } = this.#machine;
    this.#machine.answered(request, answer ?? { kind: "failed" }, sentMs, monotonicMs());
    if (this.#machine.isFailing && !wasFailing)
      this.#options.logger.error({ ...this.#logFields(), error: this.#lastError, msg: "retrying" });
  }

  async #answerTo(request: LeaseRequest, client: KubeClient): Promise<LeaseAnswer> {
    try {
      if (request.kind === "read") {
        return { kind: "stored", lease: await client.get<Lease>(this.#ref, this.#name) };
      }
      const body = { ...request.lease, apiVersion: "coordination.k8s.io/v1", kind: "Lease" };
      const isNew = body.metadata.resourceVersion === undefined;
      const stored = isNew
        ? this.#create(body, client)
        : client.update(this.#ref, this.#name, body);
      return { kind: "stored", lease: await stored };
    } catch (error) {
      this.#lastError = error;
      return answerOfError(request, error instanceof KubeApiError ? error.status : 0);
    }
  }

  async #create(lease: Lease, client: KubeClient): Promise<Lease> {
    const { namespace, deployment } = this.#options;
    const ownerReferences = await ownedByDeployment(client, namespace, deployment);
    return client.create(this.#ref, { ...lease, metadata: { ...lease.metadata, ownerReferences } });
  }

  #followRole(): void {
    const { role, holder, followsFailure } = this.#machine;
    if (role === this.#role) return;
    this.#role = role;
    this.#endTerm();
    if (this.#isEnding) return;
    const { client, logger, onTerm } = this.#options;
    const fields = { ...this.#logFields(), role };
    if (role === "unguarded") {
      const msg =
        "allocating without a Lease, so only one controller may run: give its Role get, list, watch, create and update on leases.coordination.k8s.io";
      logger.warn({ ...fields, error: this.#lastError, msg });
      this.#informer?.stop();
      this.#informer = undefined;
    } else {
      const msg = role === "leader" ? "this controller allocates" : "waiting for the Lease";
      logger.info({ ...fields, holder, msg });
      this.#informer ??= this.#watch();
    }
    this.#term = new AbortController();
    // Every request of the term listens to it.
    setMaxListeners(0, this.#term.signal);
    const limits = { signal: this.#term.signal, untilWritable: () => this.untilWritable() };
    onTerm({ role, followsFailure, client: client.limitedBy(limits) });
  }

  #endTerm(): void {
    this.#term.abort(endedError("this controller no longer holds the Lease"));
  }

  #watch(): Informer<Lease> {
    const watchWorks = (isWatched: boolean): void => {
      this.#machine.watchWorks(isWatched);
      this.#work();
    };
    const informer = new Informer<Lease>(this.#options.client, this.#ref, {
      fieldSelector: `metadata.name=${this.#name}`,
      onChange: (_key, lease) => {
        this.#machine.watched(lease, monotonicMs());
        this.#work();
      },
      onSynced: () => watchWorks(true),
      onError: () => watchWorks(false),
      onRecovered: () => watchWorks(true),
    });
    informer.start();
    return informer;
  }

  #logFields(): { op: string; lease: string } {
    return { op: "leaderElection", lease: `${this.#options.namespace}/${this.#name}` };
  }
}

/** An API server that is away does not delay the end for longer than these two times. */
const lastWritesTimeoutMs = 2_500;
const releaseTimeoutMs = 1_500;

/** A Lease has times with microseconds. */
function leaseTime(): string {
  return timestamp().replace("Z", "000Z");
}

function endedError(message: string): KubeApiError {
  return new KubeApiError(message, { code: "ERR_KUBE_GIVEN_UP", status: 0, reason: "" });
}

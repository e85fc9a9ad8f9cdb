/** Writes of the status of Services: those without an answer yet, and those that failed, from which the retry goes on. */
import type { EvaluationEnd } from "./service-outcome.ts";
import { shownIn } from "./shown-addresses.ts";
import type { Service } from "../../model/kube/index.ts";
import { isSameVersion } from "./known-services.ts";

export interface ServiceWrite extends EvaluationEnd {
  /** The Service from which the evaluation started. */
  readonly from: Service;
  /** The Service to store. */
  readonly wanted: Service;
}

export class ServiceWrites {
  readonly rivals = new RivalWriters();
  readonly #underWay = new Map<string, ServiceWrite>();
  readonly #failed = new Map<string, ServiceWrite>();
  /** Services for which the watch delivered an update while their write was under way. */
  readonly #updated = new Set<string>();

  /** Records an update from the watch if a write of the Service is under way, and returns whether it is. */
  noteUpdate(key: string): boolean {
    const isUnderWay = this.#underWay.has(key);
    if (isUnderWay) this.#updated.add(key);
    return isUnderWay;
  }

  takeUpdated(key: string): boolean {
    return this.#updated.delete(key);
  }

  begin(key: string, write: ServiceWrite): void {
    this.#underWay.set(key, write);
  }

  stored(key: string, nowMs: number): ServiceWrite | undefined {
    const write = this.#end(key);
    if (write !== undefined) this.rivals.stored(key, write.wanted, nowMs);
    return write;
  }

  failed(key: string): ServiceWrite | undefined {
    const write = this.#end(key);
    if (write !== undefined) this.#failed.set(key, write);
    return write;
  }

  forget(key: string): void {
    this.#failed.delete(key);
    this.rivals.forget(key);
  }

  /**
   * The Service that a retry evaluates. It is the one that the failed write was to store, so that the Service keeps its
   * address: the API server may have stored it in spite of the error. If the Service has changed since, the retry starts
   * from the new version (CTL-7, CTL-8).
   */
  takeProposal(key: string, service: Service): Service {
    const failed = this.#failed.get(key);
    this.#failed.delete(key);
    return failed !== undefined && isSameVersion(failed.from, service) ? failed.wanted : service;
  }

  #end(key: string): ServiceWrite | undefined {
    const write = this.#underWay.get(key);
    this.#underWay.delete(key);
    return write;
  }
}

const waitMs = 10_000;
/** After this time without a write the other program is taken to have stopped. */
const quietMs = 2 * waitMs;

interface LastWrite {
  readonly addresses: string;
  readonly atMs: number;
  /** Whether the same addresses had been written shortly before. */
  readonly isRepeated: boolean;
}

/**
 * Notices when another program writes the same status, such as the load balancer of k3s. Both programs would overwrite each
 * other as fast as the API server allows. So the controller waits before it writes the same addresses for the third time.
 */
class RivalWriters {
  /** The last write of each Service; the oldest first. */
  readonly #last = new Map<string, LastWrite>();

  stored(key: string, service: Service, nowMs: number): void {
    const addresses = shownIn(service);
    const before = this.#last.get(key);
    const isRepeated = before?.addresses === addresses && nowMs - before.atMs < quietMs;
    this.#last.delete(key);
    this.#last.set(key, { addresses, atMs: nowMs, isRepeated });
    for (const [old, { atMs }] of this.#last) {
      if (nowMs - atMs < quietMs) break;
      this.#last.delete(old);
    }
  }

  forget(key: string): void {
    this.#last.delete(key);
  }

  /** When `wanted` may replace `service`; undefined: at once. */
  dueMs(key: string, service: Service, wanted: Service, nowMs: number): number | undefined {
    const last = this.#last.get(key);
    const addresses = shownIn(wanted);
    const isFight = last?.isRepeated === true && last.addresses === addresses;
    if (!isFight || shownIn(service) === addresses) return undefined;
    const dueMs = last.atMs + waitMs;
    return dueMs > nowMs ? dueMs : undefined;
  }
}

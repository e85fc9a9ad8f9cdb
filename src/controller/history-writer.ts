/** Gathers the events of this controller and of all speakers, and adds them to the stored history (HIST-4). */
import { isSameValue, TokenBucket } from "../base/index.ts";
import { OptionalInformer } from "../daemon/index.ts";
import {
  historyEntries,
  type HistoryEntry,
  historyName,
  maxEntries,
  mergeHistory,
} from "../model/history/index.ts";
import { type KubeEvent, resourceOf } from "../model/kube/index.ts";
import {
  configMapsOf,
  historyEventSelector,
  packHistory,
  readStoredHistory,
} from "../platform/history/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../platform/kube/index.ts";
import {
  holds,
  type Logger,
  monotonicMs,
  NamedTimers,
  timestampMs,
} from "../platform/process/index.ts";
import { ownedByDeployment } from "./owner-reference.ts";

export interface HistoryWriterOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly namespace: string;
  /** It owns the object. Empty: nothing does. */
  readonly deployment: string;
}

const events = resourceOf("Event");
const permissionsFix = `give the controller list and watch on events, create on configmaps, and update on the ConfigMap ${historyName}`;

export class HistoryWriter {
  readonly #options: HistoryWriterOptions;
  readonly #informer: OptionalInformer<KubeEvent>;
  readonly #timers = new NamedTimers<"write">(() => void this.#write());
  /** In a storm it writes once in five minutes. */
  readonly #budget = new TokenBucket(6, 300_000);
  #waiting: HistoryEntry[] = [];
  #writing: Promise<void> = Promise.resolve();
  #isOn = false;
  #lastProblem: string | undefined;

  constructor(options: HistoryWriterOptions) {
    const { client, logger } = options;
    this.#options = options;
    this.#informer = new OptionalInformer<KubeEvent>(client, events, {
      logger,
      fieldSelector: historyEventSelector,
      onChange: (_, event) => event && this.add(event),
      onSettled: (how) => {
        if (how === "listed") return;
        this.#isOn = false;
        this.#waiting = [];
        logger.info({ op: "history", msg: `no history is kept: ${permissionsFix}` });
      },
    });
  }

  start(): void {
    this.#isOn = true;
    this.#informer.start();
  }

  add(event: KubeEvent): void {
    if (!this.#isOn) return;
    this.#waiting.push(...historyEntries(event, timestampMs));
    if (this.#waiting.length > 2 * maxEntries)
      this.#waiting = mergeHistory(this.#waiting, Date.now());
    this.#schedule();
  }

  /** The next controller finds the speakers' events again, but not those of this one. So they are written now. */
  stop(): Promise<void> {
    this.#informer.stop();
    this.#timers.cancelAll();
    this.#isOn = false;
    return this.#write();
  }

  #schedule(): void {
    if (!this.#isOn || this.#waiting.length === 0) return;
    this.#timers.setOnce("write", Math.max(holds.historyMs, this.#budget.waitMs(monotonicMs())));
  }

  #write(): Promise<void> {
    return (this.#writing = this.#writing.then(async () => {
      const added = this.#waiting.splice(0);
      if (added.length === 0) return;
      this.#budget.borrow(monotonicMs());
      try {
        this.#report(await this.#store(added));
      } catch (error) {
        if (!(error instanceof KubeApiError)) throw error;
        this.#waiting.unshift(...added);
        if (hasStatus(error, 403)) this.#report(`${error.message}; ${permissionsFix}`);
        else if (!hasStatus(error, 409)) this.#report(error.message);
      }
      this.#schedule();
    }));
  }

  /** Returns why nothing can be stored. */
  async #store(added: readonly HistoryEntry[]): Promise<string | undefined> {
    const { client, namespace, deployment } = this.#options;
    const { object, entries, fault } = await readStoredHistory(client, namespace);
    if (fault === "format") return "a later release has written it; delete it to begin anew";
    let fields;
    for (let limit = maxEntries; fields === undefined; limit >>= 1) {
      const merged = mergeHistory([...entries, ...added], Date.now(), limit);
      if (isSameValue(merged, entries)) return undefined;
      fields = await packHistory(merged);
    }
    const ref = configMapsOf(namespace);
    if (object !== undefined) await client.update(ref, historyName, { ...object, ...fields });
    else {
      const ownerReferences = await ownedByDeployment(client, namespace, deployment);
      const metadata = { name: historyName, namespace, ownerReferences };
      await client.create(ref, { apiVersion: "v1", kind: "ConfigMap", metadata, ...fields });
    }
    return undefined;
  }

  #report(problem: string | undefined): void {
    const { logger, namespace } = this.#options;
    const msg = `cannot add to the history in the ConfigMap ${namespace}/${historyName}`;
    if (problem !== undefined && problem !== this.#lastProblem)
      logger.warn({ op: "history", error: problem, msg });
    this.#lastProblem = problem;
  }
}

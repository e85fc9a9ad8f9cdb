/** Follows the pods of the control plane's address, which write nothing that a watch could show (CP-34). */
import { setTimeout as sleep } from "node:timers/promises";
import type { ControlPlaneAnswer } from "../../inspect/doctor/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { areSettled, reachPod, readPod } from "../cluster/ask-control-plane.ts";
import type { ClusterAccess } from "../cluster/ask-speakers.ts";

const askEveryMs = 1000;
/** The pods are asked at different moments, so their answers contradict each other after each move. */
const settleMs = 1500;
/** Each try starts a kubectl. The first pause is short, as a failover breaks the forwarded ports of living pods too. */
const retriesMs = { first: 1000, last: 16_000 } as const;

interface Followed {
  answer: ControlPlaneAnswer;
  readonly ended: AbortController;
}

export class ControlPlaneFollower {
  readonly #cluster: ClusterAccess;
  readonly #onChange: () => void;
  readonly #pods = new Map<string, Followed>();
  readonly #timers = new NamedTimers<"show">(() => this.#show());
  #shown: readonly ControlPlaneAnswer[] = [];
  #isSettling = false;

  constructor(cluster: ClusterAccess, onChange: () => void) {
    [this.#cluster, this.#onChange] = [cluster, onChange];
  }

  get answers(): readonly ControlPlaneAnswer[] {
    return this.#shown;
  }

  get #latest(): readonly ControlPlaneAnswer[] {
    return [...this.#pods.values()].map(({ answer }) => answer);
  }

  /** Takes the pods that the doctor has found. Its answers are older than those of a pod that is followed already. */
  follow(answers: readonly ControlPlaneAnswer[]): void {
    for (const [name, { ended, answer }] of this.#pods) {
      if (!answer.isRefused && answers.some(({ pod }) => pod === name)) continue;
      ended.abort();
      this.#pods.delete(name);
    }
    for (const answer of answers) {
      if (answer.pod === undefined || this.#pods.has(answer.pod)) continue;
      const followed = { answer, ended: new AbortController() };
      this.#pods.set(answer.pod, followed);
      // Only the end of a pause rejects.
      this.#keepAsking(answer.pod, followed).catch(() => {});
    }
    if (!this.#isSettling) this.#shown = this.#latest;
  }

  stop(): void {
    this.follow([]);
    this.#timers.cancelAll();
  }

  async #keepAsking(pod: string, followed: Followed): Promise<void> {
    const { signal } = followed.ended;
    for (let pauseMs: number = retriesMs.first; !followed.answer.isRefused;) {
      await sleep(pauseMs, undefined, { signal });
      pauseMs = Math.min(2 * pauseMs, retriesMs.last);
      const forwarded = await reachPod(pod, this.#cluster, signal);
      if ("error" in forwarded) {
        this.#take(followed, forwarded);
        continue;
      }
      try {
        while (this.#take(followed, await readPod(forwarded.origin))) {
          pauseMs = retriesMs.first;
          await sleep(askEveryMs, undefined, { signal });
        }
      } finally {
        forwarded.close();
      }
    }
  }

  /** Whether the pod has answered. */
  #take(followed: Followed, read: Partial<ControlPlaneAnswer>): boolean {
    const before = followed.answer;
    const { node, pod = "", addresses } = before;
    followed.answer = { node, pod, addresses, ...read };
    const isNews = JSON.stringify(before) !== JSON.stringify(followed.answer);
    if (isNews && !followed.ended.signal.aborted) this.#changed();
    return read.status !== undefined;
  }

  #changed(): void {
    if (areSettled(this.#latest)) return this.#show();
    if (!this.#isSettling) this.#timers.set("show", settleMs);
    this.#isSettling = true;
  }

  #show(): void {
    this.#timers.cancel("show");
    [this.#shown, this.#isSettling] = [this.#latest, false];
    this.#onChange();
  }
}

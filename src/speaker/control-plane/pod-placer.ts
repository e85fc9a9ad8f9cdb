/** Starts the pod's work as soon as the node has an interface for the address, and logs each problem that lasts. */
import { type Placement, placeAddresses } from "../../announce/control-plane/index.ts";
import type {
  ControlPlaneMove,
  ControlPlaneProblem,
  ControlPlaneStatus,
} from "../../model/speaker-api/index.ts";
import { routeTo } from "../../platform/linux/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { ControlPlanePod, type PodOptions } from "./control-plane-pod.ts";

/** No event says that a route has come, or that a problem has lasted. */
const reviewMs = 2000;

const sentenceOf = ({ message, fix }: ControlPlaneProblem): string => `${message}: ${fix}`;

export class PodPlacer {
  pod: ControlPlanePod | undefined;
  readonly #options: PodOptions;
  readonly #onFailure: (error: unknown) => void;
  readonly #timers = new NamedTimers<"review">(() => this.#review());
  #interfaces: readonly NetworkInterface[] = [];
  #placed: Placement | ControlPlaneProblem = {
    code: "no-interface",
    message: "the interfaces are not read yet",
    fix: "wait a moment",
  };
  #started: Promise<void> | undefined;
  #logged: readonly string[] = [];

  /** `onFailure`: a port is taken, or the node's address has changed. */
  constructor(options: PodOptions, onFailure: (error: unknown) => void) {
    this.#options = options;
    this.#onFailure = onFailure;
  }

  get problem(): string | undefined {
    return this.#problems.map(sentenceOf)[0];
  }

  get #problems(): ControlPlaneProblem[] {
    return "code" in this.#placed ? [this.#placed] : (this.pod?.problems ?? []);
  }

  status(): ControlPlaneStatus {
    const { name: self, addresses } = this.#options;
    const [problem, problems] = [this.problem, this.#problems];
    return {
      self,
      addresses: addresses.map(formatAddress),
      ...this.pod?.status(),
      problem,
      problems,
    };
  }

  /** A text says why the address stays on this node. */
  async move(to: string | undefined): Promise<ControlPlaneMove | string> {
    return (await this.pod?.move(to)) ?? this.problem!;
  }

  start(): void {
    this.#timers.set("review", reviewMs);
  }

  setInterfaces(interfaces: readonly NetworkInterface[]): void {
    const options = this.#options;
    const routes = options.peers.map(({ address }) => routeTo(address!)?.interfaceIndex);
    const placed = placeAddresses({ ...options, routerInterfaces: routes }, interfaces);
    [this.#interfaces, this.#placed] = [interfaces, placed];
    if ("code" in placed) return this.pod?.setInterfaces(interfaces, undefined);
    this.pod ??= new ControlPlanePod(options, placed, interfaces);
    this.pod.setInterfaces(interfaces, placed);
    this.#started ??= this.pod.start().catch(this.#onFailure);
    const { own } = this.pod;
    if (!interfaces.some(({ addresses }) => addresses.includes(own)))
      this.#onFailure(new Error(`the node has lost its address ${own}`));
  }

  /** Waits for the start, so that the sockets that it opens are closed too. */
  async close(): Promise<void> {
    this.#timers.cancelAll();
    await this.#started;
    await this.pod?.close();
  }

  #review(): void {
    this.#timers.set("review", reviewMs);
    if ("code" in this.#placed) this.setInterfaces(this.#interfaces);
    const sentences = this.#problems.map(sentenceOf);
    for (const msg of sentences)
      if (!this.#logged.includes(msg)) this.#options.logger.warn({ op: "controlPlane", msg });
    this.#logged = sentences;
  }
}

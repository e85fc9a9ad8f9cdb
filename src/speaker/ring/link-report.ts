/** Publishes in the gossip what the interfaces of this node can answer, whenever it changes. */

import {
  type InterfacePlan,
  isContainerInterface,
  LinkWatch,
} from "../../protocols/layer2/index.ts";
import { holds, type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { interfacesText, macsText } from "./member-macs.ts";

export interface LinkReportOptions {
  /** `--layer2-link-handover` */
  readonly reportsLinks: boolean;
  /** `--failover-time` */
  readonly blinkMs: number;
  readonly logger: Logger;
  readonly onAbility: (text: string) => void;
  /**
   * Receives the MAC addresses of this node, by which other speakers recognise it, and the interfaces that have them.
   * Always called after `onAbility`, which is more important.
   */
  readonly onMacs: (macs: string, interfaces: string) => void;
}

export class LinkReport {
  readonly #options: LinkReportOptions;
  readonly #watch: LinkWatch;
  #published: string | undefined;
  readonly #timers = new NamedTimers<"again">(() => this.#publish());

  constructor(options: LinkReportOptions) {
    this.#options = options;
    this.#watch = new LinkWatch({ ...options, holds });
  }

  setInterfaces(plan: InterfacePlan): void {
    this.#watch.setInterfaces(plan, monotonicMs());
    this.#publish();
    this.#publishMacs(plan);
  }

  setKubeProxyDown(isDown: boolean): void {
    this.#watch.isKubeProxyDown = isDown;
    this.#publish();
  }

  close(): void {
    this.#timers.cancelAll();
  }

  /**
   * MAC addresses of the answering interfaces, starting with those that can also send requests. Container interfaces
   * come and go with pods, and each change is an event of the ring.
   */
  #publishMacs({ asking, arp, ndp }: InterfacePlan): void {
    const own = [...asking, ...arp, ...ndp].filter(({ name }) => !isContainerInterface(name));
    const others = asking.filter(({ name }) => isContainerInterface(name));
    const macs = macsText([...own, ...others].map(({ mac }) => mac));
    const interfaces = interfacesText(own, macs);
    if (`${macs} ${interfaces}` === this.#published) return;
    this.#published = `${macs} ${interfaces}`;
    this.#options.onMacs(macs, interfaces);
  }

  #publish(): void {
    const { text, againMs } = this.#watch.report(monotonicMs());
    // Timers may fire slightly early.
    if (againMs === undefined) this.#timers.cancel("again");
    else this.#timers.set("again", Math.ceil(againMs) + 1);
    if (text === undefined) return;
    const msg = "published to the other speakers on which interfaces this node can answer";
    this.#options.logger.info({ op: "tellLinks", interfaces: text, msg });
    this.#options.onAbility(text);
  }
}

/** Carries out the orders for leases. The controller is the DHCP client, and a speaker on the pool's segment sends its frames. */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Limiter } from "../../base/index.ts";
import {
  conversationFor,
  type ConversationStep,
  type LeaseOrder,
  type LeaseResult,
  type ProbeAnswer,
} from "../../ipam/assignment/index.ts";
import type { DhcpSender } from "./dhcp-sender.ts";

type Sender = Pick<DhcpSender, "send">;
interface Prober {
  /** Never rejects. */
  probe(address: string, pool: string): Promise<ProbeAnswer>;
}

/** dnsmasq pings each new address for three seconds, one after the other, and answers nobody meanwhile. */
const acquiredAtOnce = 3;

export class DhcpClient {
  readonly #sender: Sender;
  readonly #prober: Prober;
  readonly #acquiring = new Limiter(acquiredAtOnce);
  /** The identities whose order to acquire waits for its turn. */
  readonly #wanted = new Set<string>();

  constructor(sender: Sender, prober: Prober) {
    this.#sender = sender;
    this.#prober = prober;
  }

  /** Never rejects. An order to acquire ends with a lease or a problem, unless it was cancelled. */
  async carryOut(order: LeaseOrder): Promise<LeaseResult> {
    if (order.do === "extend" || order.do === "release") return this.#converse(order);
    if (order.do === "cancel") {
      this.#wanted.delete(order.mac);
      return {};
    }
    this.#wanted.add(order.mac);
    return this.#acquiring.run(async () =>
      this.#wanted.delete(order.mac) ? this.#converse(order) : {},
    );
  }

  async #converse(order: Exclude<LeaseOrder, { do: "cancel" }>): Promise<LeaseResult> {
    const conversation = conversationFor(order);
    let next = conversation.next();
    while (next.done !== true) {
      next = await this.#perform(next.value).then(
        (result) => conversation.next(result),
        (error: unknown) => conversation.throw(error),
      );
    }
    return next.value;
  }

  async #perform(step: ConversationStep): Promise<unknown> {
    if (step.do === "send") return this.#sender.send(step.pool, step.request, step.purpose);
    if (step.do === "probe") return this.#prober.probe(step.address, step.pool);
    return step.do === "wait" ? sleep(step.ms) : randomInt(2 ** 32);
  }
}

/** Carries out the orders for leases. The controller is the DHCP client, and a speaker on the pool's segment sends its frames. */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Limiter } from "../../base/index.ts";
import type { DhcpRequest } from "../../daemon/index.ts";
import {
  type AcquireOrder,
  chooseOffer,
  type ExtendOrder,
  type LeaseOrder,
  type LeaseProblem,
  type LeaseResult,
  type MessagePurpose,
  type ProbeAnswer,
  readAcknowledgement,
} from "../../ipam/assignment/index.ts";
import type { DhcpLease } from "../../model/status/index.ts";
import type { DhcpSender, SentMessage } from "./dhcp-sender.ts";

type Sender = Pick<DhcpSender, "send">;
interface Prober {
  /** Never rejects. */
  probe(address: string, pool: string): Promise<ProbeAnswer>;
}

/** dnsmasq pings each new address for three seconds, one after the other, and answers nobody meanwhile. */
const acquiredAtOnce = 3;
const acquireWaitMs = 10_000;
const [minExtendWaitMs, maxExtendWaitMs] = [500, 5000];
const [withdrawalProbes, withdrawalProbeMs] = [5, 1000];

class NoSpeaker extends Error {}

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
    try {
      if (order.do === "extend") return await this.#extend(order);
      if (order.do === "acquire") {
        this.#wanted.add(order.mac);
        return await this.#acquiring.run(async () =>
          this.#wanted.delete(order.mac) ? this.#acquire(order) : {},
        );
      }
      if (order.do === "cancel") this.#wanted.delete(order.mac);
      else await this.#release(order.pool.name, order.lease, { do: "release" });
      return {};
    } catch (error) {
      const why = error instanceof NoSpeaker ? error.message : String(error);
      const fix = "the pool needs an L2Advertisement, and a speaker on its network";
      const message = `no speaker can ask a DHCP server: ${why}; ${fix}`;
      return { problem: { reason: "DHCPNoSpeaker", message } };
    }
  }

  async #acquire(order: AcquireOrder): Promise<LeaseResult> {
    const { mac, hostName, requestedAddress } = order;
    const pool = order.pool.name;
    const about = { xid: newXid(), mac, hostName };
    const taken = inUse(
      `the Service asks for ${requestedAddress}`,
      await this.#probeRequested(requestedAddress, pool),
    );
    if (taken !== undefined && order.isExact) return { problem: taken };
    const discover = {
      ...about,
      type: "discover",
      address: requestedAddress,
      takesAny: taken !== undefined,
    } as const;
    const offers = await this.#send(pool, { message: discover, waitMs: acquireWaitMs }, order);
    const { offer, ...remark } = chooseOffer(order, offers.replies);
    if (offer === undefined) return remark;
    const { address, server } = offer;
    const isProbed = address === requestedAddress && taken === undefined;
    const used =
      !isProbed &&
      inUse(`the DHCP server ${server} offers ${address}`, await this.#prober.probe(address, pool));
    if (used) return { problem: used };
    const message = { ...about, type: "request", address, server } as const;
    const request = { message, awaited: server, waitMs: acquireWaitMs };
    const { replies, sentMs: fromMs } = await this.#send(pool, request, order);
    const result = readAcknowledgement({ address, mac, hostName, server, fromMs }, replies);
    if (result.lease !== undefined) return { ...result, ...remark };
    const silence = `the DHCP server ${server} offered ${address}, and did not answer the request for it; look at its log`;
    return { problem: result.problem ?? { reason: "DHCPNoOffer", message: silence } };
  }

  /**
   * udhcpd does not check an address that a client asks for, and then offers no other. If a node answers, its speaker may be
   * about to withdraw the address.
   */
  async #probeRequested(requestedAddress: string, pool: string): Promise<ProbeAnswer> {
    for (let left = withdrawalProbes; ; left--) {
      const answer = await this.#prober.probe(requestedAddress, pool);
      if (left === 0 || nodeIn(answer) === undefined) return answer;
      await sleep(withdrawalProbeMs);
    }
  }

  async #extend({ pool, lease, hostName }: ExtendOrder): Promise<LeaseResult> {
    const { address, server, untilMs } = lease;
    const purpose = { do: "extend", untilMs } as const;
    const isNameDropped = hostName === "" && lease.hostName !== "";
    const extended = await this.#request(pool.name, { ...lease, hostName }, purpose);
    if (extended.lease === undefined || !isNameDropped) return extended;
    // dnsmasq keeps the name of a lease until its release. The server has just answered, so the lease is soon back.
    await this.#release(pool.name, extended.lease, purpose);
    const again = await this.#request(pool.name, extended.lease, purpose, {
      isReleased: true,
    }).catch((): LeaseResult => ({}));
    if (again.lease !== undefined) return again;
    const message = `${address} was released to drop its host name, and the DHCP server ${server} did not give it again; if that goes on, look at its log`;
    return { problem: { reason: "DHCPRefused", message } };
  }

  /**
   * Asks as a client does after a reboot, as then the answer is a broadcast, which any node receives. A server that has lost
   * the lease may keep silent. It is then asked by name, as after an offer, which needs no DISCOVER and so no ping (DHCP-6).
   */
  async #request(
    pool: string,
    lease: DhcpLease,
    purpose: MessagePurpose,
    { isReleased = false } = {},
  ): Promise<LeaseResult> {
    const { mac, hostName, address, server } = lease;
    const tenthMs = (lease.untilMs - lease.fromMs) / 10;
    const waitMs = Math.min(maxExtendWaitMs, Math.max(minExtendWaitMs, tenthMs));
    for (const named of [isReleased ? { server } : {}, { server }]) {
      const message = { type: "request", xid: newXid(), mac, hostName, address, ...named } as const;
      const request = { message, awaited: server, waitMs };
      const { replies, sentMs: fromMs } = await this.#send(pool, request, purpose);
      const result = readAcknowledgement({ ...lease, fromMs }, replies);
      if (result.lease !== undefined || result.problem !== undefined) return result;
    }
    return {};
  }

  async #release(pool: string, lease: DhcpLease, purpose: MessagePurpose): Promise<void> {
    const { mac, hostName, address, server } = lease;
    const message = { type: "release", xid: newXid(), mac, hostName, address, server } as const;
    await this.#send(pool, { message, waitMs: 0 }, purpose);
  }

  async #send(pool: string, request: DhcpRequest, purpose: MessagePurpose): Promise<SentMessage> {
    const sent = await this.#sender.send(pool, request, purpose);
    if ("why" in sent) throw new NoSpeaker(sent.why);
    return sent;
  }
}

/** No DECLINE is sent: if a second cluster has the same identity, that would end its lease (decision 28). */
function inUse(what: string, answer: ProbeAnswer): LeaseProblem | undefined {
  if (answer.kind === "free" || answer.kind === "unasked") return undefined;
  const node = nodeIn(answer);
  const user = answer.kind === "used" && node === undefined ? answer.mac : `the node ${node}`;
  const fix =
    "give that machine another address, or keep this one out of the server's range. If it is a second cluster with a pool of the same name, rename one pool";
  return {
    reason: "DHCPAddressInUse",
    message: `${what}, for which ${user} answers; ${fix}`,
    skipsAddress: true,
  };
}

function nodeIn(answer: ProbeAnswer): string | undefined {
  if (answer.kind === "ours") return answer.node;
  return answer.kind === "used" ? answer.whose : undefined;
}

function newXid(): number {
  return randomInt(2 ** 32);
}

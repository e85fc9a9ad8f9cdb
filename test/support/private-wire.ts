/**
 * A cable inside this process's private network. The tested code uses the near end, and the test uses the far end.
 * Frames arrive in the order in which they were sent, because everything runs on one CPU.
 */

import { execFileSync } from "node:child_process";
import { ownHost } from "../../sandbox/lab/network-plan.ts";
import { PacketSocket } from "../../src/platform/linux/index.ts";
import { eventually } from "./eventually.ts";
import { TestNetwork } from "./test-network.ts";

const ethertypeAll = 0x0003;

export interface WireEnd {
  readonly index: number;
  readonly name: string;
  readonly mac: string;
}

/** Keeps this process on one CPU, because each CPU has its own queue of received frames. */
export function stayOnOneProcessor(): void {
  const affinity = execFileSync("taskset", ["-cp", String(process.pid)], { encoding: "utf8" });
  const [first = "0"] = /\d+/.exec(affinity.split(":")[1] ?? "") ?? [];
  execFileSync("taskset", ["-cp", first, String(process.pid)]);
}

export class PrivateWire {
  readonly near: WireEnd;
  readonly far: WireEnd;
  readonly network: TestNetwork;
  readonly #port: PacketSocket;
  readonly #arrived: string[] = [];
  readonly #waiting = new Set<() => void>();

  /** The near end gets `mac` and, if given, the number `index`. The kernel itself sends nothing on the cable. */
  static async lay(name: string, mac: string, index?: number): Promise<PrivateWire> {
    const end = { host: ownHost, mtu: 9000, ipv6: false } as const;
    const link = [
      { ...end, name, mac, index },
      { ...end, name: `${name}-far` },
    ] as const;
    return new PrivateWire(await new TestNetwork().add({ links: [link] }), name);
  }

  private constructor(network: TestNetwork, name: string) {
    this.network = network;
    this.near = network.link(ownHost, name);
    this.far = network.link(ownHost, `${name}-far`);
    this.#port = new PacketSocket({
      interfaceIndex: this.far.index,
      etherType: ethertypeAll,
      filter: [[0x06, 0, 0, 0xffff]],
      onFrame: ({ bytes }) => this.#arrive(bytes),
      onFailure: () => {},
    });
  }

  /** Sends a frame, in hex, from the far end. */
  send(frame: string): void {
    const sent = this.#port.send(Buffer.from(frame, "hex"));
    if (!sent) throw new Error(`the kernel did not take the frame ${frame}`);
  }

  /** The frames that arrive at the far end from now on, in hex, up to the first accepted one, which is not included. */
  async until(accepts: (frame: string) => boolean): Promise<string[]> {
    await eventually(
      () => this.#arrived,
      (arrived) => arrived.some(accepts),
      { wakeOn: (lookAgain) => this.#waiting.add(lookAgain) },
    );
    return this.#arrived.splice(0, this.#arrived.findIndex(accepts) + 1).slice(0, -1);
  }

  /** Removes the near end, and with it the far end. */
  cut(): void {
    this.#port.close();
    this.network.remove();
  }

  close(): void {
    this.#port.close();
  }

  #arrive(bytes: Uint8Array): void {
    this.#arrived.push(Buffer.from(bytes).toString("hex"));
    // Promises do not continue directly after a callback of a descriptor. That needs a turn of the event loop.
    setImmediate(() => {
      for (const wake of this.#waiting) wake();
      this.#waiting.clear();
    });
  }
}

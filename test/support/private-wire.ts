/**
 * A cable inside this process's private network. The tested code uses the near end, and the test uses the far end.
 * Frames arrive in the order in which they were sent, because everything runs on one processor.
 */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import {
  PacketSocket,
  type PacketSocketOptions,
  watchNetworkInterfaces,
} from "../../src/platform/linux/index.ts";
import { eventually } from "./eventually.ts";

const ethertypeAll = 0x0003;

export interface WireEnd {
  readonly index: number;
  readonly name: string;
  readonly mac: string;
}

/** Keeps this process on one processor, because each processor has its own queue of received frames. */
export function stayOnOneProcessor(): void {
  const affinity = execFileSync("taskset", ["-cp", String(process.pid)], { encoding: "utf8" });
  const [first = "0"] = /\d+/.exec(affinity.split(":")[1] ?? "") ?? [];
  execFileSync("taskset", ["-cp", first, String(process.pid)]);
}

export class PrivateWire {
  readonly near: WireEnd;
  readonly far: WireEnd;
  readonly #port: PacketSocket;
  readonly #arrived: string[] = [];
  readonly #waiting = new Set<() => void>();

  /**
   * The near end gets `mac` and, if given, the number `index`. Needs `enterPrivateNetwork`. The kernel itself sends
   * nothing on the cable.
   */
  static async lay(name: string, mac: string, index?: number): Promise<PrivateWire> {
    const far = `${name}-far`;
    const numbered = index === undefined ? "" : `index ${index} `;
    ip(`link add name ${name} ${numbered}address ${mac} type veth peer name ${far}`);
    for (const end of [name, far]) {
      writeFileSync(`/proc/sys/net/ipv6/conf/${end}/disable_ipv6`, "1");
      ip(`link set ${end} mtu 9000 up`);
    }
    await areUp(name, far);
    return new PrivateWire(name, far);
  }

  private constructor(name: string, far: string) {
    this.near = wireEnd(name);
    this.far = wireEnd(far);
    this.#port = openPort(this.far, ({ bytes }) => this.#arrive(bytes));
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
    ip(`link del ${this.near.name}`);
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

/** The kernel drops sent frames until it has detected the carrier, which takes up to a second. */
async function areUp(...names: string[]): Promise<void> {
  let states: [name: string, state: string][] = [];
  let lookAgain = (): void => undefined;
  const watch = watchNetworkInterfaces({
    onChange: (found) => {
      const ends = found.filter(({ name }) => names.includes(name));
      states = ends.map(({ name, operState }) => [name, operState]);
      // The same as for frames: promises do not continue after this callback.
      setImmediate(() => lookAgain());
    },
    onFallback: (error) => {
      throw error;
    },
  });
  await eventually(
    () => states,
    () => states.filter(([, state]) => state === "up").length === names.length,
    { wakeOn: (again) => (lookAgain = again) },
  ).finally(() => watch.close());
}

/** Runs `ip` in this process's network. */
export function ip(command: string): void {
  execFileSync("ip", command.split(" "));
}

/** Reads an interface of this process's network with `ip`, because /sys still shows those of the machine. */
export function wireEnd(name: string): WireEnd {
  const output = execFileSync("ip", ["-json", "link", "show", name], { encoding: "utf8" });
  const [link] = JSON.parse(output) as { ifindex: number; address: string }[];
  return { index: link?.ifindex ?? 0, name, mac: link?.address ?? "" };
}

/** All frames that arrive at an interface. */
export function openPort(on: WireEnd, onFrame: PacketSocketOptions["onFrame"]): PacketSocket {
  return new PacketSocket({
    interfaceIndex: on.index,
    etherType: ethertypeAll,
    filter: [[0x06, 0, 0, 0xffff]],
    onFrame,
    onFailure: () => {},
  });
}

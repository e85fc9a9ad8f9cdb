/** Control plane pods on one LAN, with the rig's clock and kernel. Gossip and discovery are passed on in memory. */
import dgram from "node:dgram";
import { EventEmitter } from "node:events";
import files from "node:fs/promises";
import { GossipSockets } from "../../src/platform/gossip/index.ts";
import { https } from "../../src/platform/http/index.ts";
import { parseAttributes } from "../../src/platform/linux/index.ts";
import { addressFromBytes, formatAddress, parseAddress } from "../../src/protocols/ip/index.ts";
import type { NetworkInterface } from "../../src/protocols/layer2/index.ts";
import { attribute, machineNumber } from "../../src/protocols/netfilter/index.ts";
import type { PodOptions } from "../../src/speaker/control-plane/control-plane-pod.ts";
import { PodPlacer } from "../../src/speaker/control-plane/pod-placer.ts";
import { ethernet } from "./feature-rig.ts";
import type { Run } from "./interruptions.ts";
import { loggedLines } from "./logged-lines.ts";
import { RigClock } from "./rig-clock.ts";
import { RigKernel } from "./rig-kernel.ts";
import { KernelRefusal, netlinkMessage } from "./rig-netfilter.ts";
import { StandIns } from "./stand-ins.ts";

type GossipOptions = Parameters<typeof GossipSockets.open>[0];
type Sockets = Pick<GossipSockets, "send" | "dial" | "answer" | "close">;

export const controlPlaneIp = "192.0.2.200";
const [newAddress, newRoute, getRoute, newNeighbor] = [20, 24, 26, 28];
const loopbackIndexes = 100;

/** The node `nX` has the address 192.0.2.X on the interface with the index X + 1. */
export class ControlPlaneNode {
  readonly log = loggedLines();
  /** The seconds of the last write, by address and then by the index of the interface. */
  readonly written = new Map<string, Map<number, number>>();
  /** Why the pod could not go on. */
  readonly failures: string[] = [];
  readonly number: number;
  /** The status of `/readyz`, or the code of an error. */
  server: number | string = 200;
  /** How long `/readyz` takes. */
  delayMs = 0;
  /** The errno of each write of an address. */
  refusal: string | undefined;
  link: NetworkInterface;
  placer: PodPlacer | undefined;

  constructor(number: number) {
    this.number = number;
    this.link = ethernet(number + 1, `192.0.2.${number}/24`);
  }

  /** The seconds of the last write, for each address that the node has. */
  get lifetimes(): Map<string, number> {
    return new Map(
      [...this.written].flatMap(([ip, links]) =>
        [...links.values()].map((seconds) => [ip, seconds] as const),
      ),
    );
  }

  /** Starts a pod. */
  start(more: Partial<PodOptions> = {}): PodPlacer {
    const settings = {
      nodes: [],
      peers: [],
      interface: undefined,
      apiPort: 6443,
      checkPorts: [],
      clientCertificate: undefined,
      gossipPort: 7947,
      failoverMs: 500,
      readKey: () => undefined,
    };
    const own = { name: `n${this.number}`, key: new Uint8Array(32), logger: this.log.logger };
    const options = { ...settings, ...own, addresses: [parseAddress(controlPlaneIp)!], ...more };
    this.placer = new PodPlacer(options, (error) => this.failures.push((error as Error).message));
    this.placer.start();
    this.change();
    return this.placer;
  }

  async stop(): Promise<void> {
    const { placer } = this;
    this.placer = undefined;
    await placer?.close();
  }

  /** Passes the interfaces to the pod, as netlink does after each change. */
  change(fields: Partial<NetworkInterface> = {}): void {
    this.link = { ...this.link, ...fields };
    const loopback = { ...ethernet(1), index: loopbackIndexes + this.link.index, name: "lo" };
    const interfaces = [loopback, this.link].map((link) => {
      const written = [...this.written].flatMap(([ip, links]) => (links.has(link.index) ? ip : []));
      const lifetimes = Object.fromEntries(written.map((ip) => [ip, "deprecated" as const]));
      return { ...link, addresses: [...link.addresses, ...written], lifetimes };
    });
    this.placer?.setInterfaces(interfaces);
  }
}

export class ControlPlaneRig {
  readonly #standIns = new StandIns();
  readonly clock = new RigClock(this.#standIns);
  readonly kernel = new RigKernel(this.#standIns);
  readonly nodes = [1, 2, 3].map((number) => new ControlPlaneNode(number));
  /** Each write of an address, as `node interface address seconds`. */
  readonly writes: string[] = [];
  /** The sockets of discovery that are bound. */
  readonly listeners = new Set<(datagram: Buffer) => void>();
  /** The addresses whose gossip is dropped. */
  readonly firewalled = new Set<string>();
  /** The index of the interface towards all routers. Undefined: there is no route. */
  routerInterface: number | undefined;
  readonly #gossips = new Map<string, GossipOptions>();
  readonly #run: Run;

  constructor(run: Run) {
    this.#run = run;
    this.#standIns.put(https, { get: this.#get.bind(this) });
    this.#standIns.put(files, { readFile: async () => "" });
    this.#standIns.put(GossipSockets, { open: this.#openGossip.bind(this) });
    this.#standIns.put(dgram, { createSocket: this.#createSocket.bind(this) });
    this.kernel.rtnetlink = (request) =>
      request.readUInt16LE(4) === getRoute ? [this.#route()] : this.#write(request);
    this.kernel.tcpAnswer = (host) => {
      run.effect("probe", () => undefined).catch(() => undefined);
      const owner = this.nodes.find(({ lifetimes }) => lifetimes.has(host));
      if (owner === undefined) return "silent";
      return owner.server === "ECONNREFUSED" ? "refused" : "open";
    };
    run.context.after(() => this.#standIns.restore());
  }

  /** The nodes whose interface has the address. */
  get owners(): string {
    const owners = this.nodes.filter(({ lifetimes }) => lifetimes.has(controlPlaneIp));
    return owners.map(({ number }) => `n${number}`).join();
  }

  /** The number of timers and sockets that pods have. */
  get left(): number {
    const sockets = this.#gossips.size + this.listeners.size + this.kernel.sockets().length;
    return this.clock.pending + sockets;
  }

  #route(): Uint8Array {
    if (this.routerInterface === undefined) throw new KernelRefusal("ENETUNREACH");
    const unicast = Uint8Array.of(2, 32, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0);
    return netlinkMessage(newRoute, unicast, attribute(4, machineNumber(this.routerInterface)));
  }

  #write(request: Buffer): Uint8Array[] {
    if (request.readUInt16LE(4) === newNeighbor) return [];
    const index = request.readUInt32LE(20);
    const node = this.nodes[(index % loopbackIndexes) - 2]!;
    const attributes = parseAttributes(request.subarray(24));
    const ip = formatAddress(addressFromBytes(attributes.get(2)!)!);
    const seconds = attributes.get(6)!.readUInt32LE(4);
    if (node.refusal) throw new KernelRefusal(node.refusal);
    this.writes.push(`n${node.number} ${index > loopbackIndexes ? "lo" : "eth"} ${ip} ${seconds}`);
    const links = node.written.getOrInsert(ip, new Map());
    if (request.readUInt16LE(4) === newAddress) links.set(index, seconds);
    else if (!links.delete(index)) throw new KernelRefusal("EADDRNOTAVAIL");
    setImmediate(() => node.change());
    return [];
  }

  #get({ host }: { host: string }, onAnswer: (answer: object) => void): EventEmitter {
    const request = new EventEmitter();
    const { server = "EHOSTUNREACH", delayMs = 0 } =
      this.nodes.find(
        ({ lifetimes, link }) => lifetimes.has(host) || link.addresses.includes(host),
      ) ?? {};
    const socket = { getPeerX509Certificate: () => undefined };
    const ask = async (): Promise<number> => {
      if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
      if (typeof server === "string") throw new KernelRefusal(server);
      return server;
    };
    this.#run.effect("readyz", ask).then(
      (statusCode) =>
        onAnswer({ statusCode, socket, headers: {}, async *[Symbol.asyncIterator]() {} }),
      (error: unknown) => request.emit("error", error),
    );
    return request;
  }

  async #openGossip(options: GossipOptions): Promise<Sockets> {
    const { address, port } = options;
    const deliver = (to: string, event: Parameters<GossipOptions["onEvent"]>[0]): void => {
      if (!this.firewalled.has(to) && !this.firewalled.has(address))
        queueMicrotask(() => this.#gossips.get(to)?.onEvent(event));
    };
    await this.#run.effect("open gossip", () => undefined);
    this.#gossips.set(address, options);
    return {
      send({ to, messages: outgoing }) {
        const messages = outgoing.map(({ message }) => message);
        deliver(to.address, { kind: "packet", from: { address, port }, messages });
      },
      dial: ({ to, stream, message }) =>
        deliver(to.address, { kind: "stream-message", stream: `${address} ${stream}`, message }),
      answer(accepted, message) {
        const [to = "", stream = ""] = accepted.split(" ");
        if (message) deliver(to, { kind: "stream-answer", stream, message });
      },
      close: () => void this.#gossips.delete(address),
    };
  }

  #createSocket(_type: string, listener: (datagram: Buffer) => void): EventEmitter {
    const socket = Object.assign(new EventEmitter(), {
      bind: () => {
        this.#run
          .effect("bind", () => undefined)
          .then(
            () => this.listeners.add(listener) && socket.emit("listening"),
            (error: unknown) => socket.emit("error", error),
          );
        return socket;
      },
      send: (datagram: Buffer) => {
        for (const other of this.listeners) if (other !== listener) other(datagram);
      },
      close: () => this.listeners.delete(listener),
      setMulticastLoopback() {},
      setMulticastInterface() {},
    });
    return socket;
  }
}

/**
 * The thread in which BFD sessions run (BFD-19): it has a heap and an event loop of its own, so neither garbage collection nor
 * a pass over thousands of Services in the speaker delays a packet.
 */
import { randomInt } from "node:crypto";
import { parentPort } from "node:worker_threads";
import { decodeControlPacket } from "../../../protocols/bfd/index.ts";
import { type IpAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { BfdListener, type BfdSource } from "../../../platform/linux/index.ts";
import { NamedTimers } from "../../../platform/process/index.ts";
import type { BfdNews, BfdOrder, BfdTask } from "./bfd-messages.ts";
import { ports, RunningSession } from "./running-session.ts";

/** A direct neighbour's packets have passed no router. */
const allHops = 255;
/** A stopped session sends AdminDown for this time. */
const adminDownMs = 1000;

/** By the task's name. */
const running = new Map<string, RunningSession>();
/** A packet finds its session by the local discriminator. The first packets lack it, so their source decides. */
const byDiscriminator = new Map<number, RunningSession>();
const byOrigin = new Map<string, RunningSession>();

/** The sessions that still send AdminDown, by the task's name. */
const stopping = new Map<string, RunningSession>();
const stopTimers = new NamedTimers(release);

const listeners = new Map<string, BfdListener>();

const report = (news: BfdNews): void => parentPort?.postMessage(news);
const portOf = ({ isMultihop }: BfdTask): number => (isMultihop ? ports.multihop : ports.singleHop);
const addressOf = ({ address }: BfdTask): IpAddress =>
  parseAddress(address.replace(/%.*/, "")) as IpAddress;
const originOf = (task: BfdTask, address = task.address): string =>
  `${portOf(task)} ${task.vrf?.index} ${address}`;

function follow(tasks: readonly BfdTask[]): void {
  const wanted = new Set(tasks.map(({ id }) => id));
  for (const [id, session] of running) if (!wanted.has(id)) end(id, session);
  listen(tasks);
  for (const task of tasks) {
    const known = running.get(task.id);
    if (known === undefined) begin(task);
    else known.change(task);
  }
}

function begin(task: BfdTask): void {
  // The AdminDown of a peer that was deleted and created again would end its new session.
  release(task.id);
  let discriminator = 0;
  while (discriminator === 0 || byDiscriminator.has(discriminator)) {
    discriminator = randomInt(1, 2 ** 32);
  }
  const session = new RunningSession(task, discriminator, report);
  running.set(task.id, session);
  byDiscriminator.set(discriminator, session);
  byOrigin.set(originOf(task), session);
}

function end(id: string, session: RunningSession): void {
  running.delete(id);
  byDiscriminator.delete(session.discriminator);
  const origin = originOf(session.task);
  if (byOrigin.get(origin) === session) byOrigin.delete(origin);
  session.stop();
  stopping.set(id, session);
  stopTimers.set(id, adminDownMs);
}

function release(id: string): void {
  stopTimers.cancel(id);
  stopping.get(id)?.close();
  stopping.delete(id);
}

/** One socket serves all sessions of a family, kind and VRF. */
function listen(tasks: readonly BfdTask[]): void {
  // A shared port hides that another program has it too, so it is shared only where VRFs need that.
  const isShared = tasks.some(({ vrf }) => vrf !== undefined);
  const groups = Map.groupBy(tasks, (task) =>
    [addressOf(task).family, portOf(task), task.vrf?.index, isShared].join(),
  );
  for (const [name, listener] of listeners) {
    if (groups.has(name)) continue;
    listener.close();
    listeners.delete(name);
  }
  for (const [name, group] of groups) {
    if (!listeners.has(name)) open(name, group[0] as BfdTask, isShared);
    listeners.get(name)?.setSources(group.map(sourceOf));
  }
}

function sourceOf(task: BfdTask): BfdSource {
  return { address: addressOf(task), minHops: task.isMultihop ? task.minimumTtl : allHops };
}

function open(name: string, task: BfdTask, isShared: boolean): void {
  const binding = { family: addressOf(task).family, port: portOf(task), device: task.vrf?.name };
  const onPacket = (bytes: Uint8Array, source: string): void =>
    receive(bytes, originOf(task, source));
  try {
    listeners.set(name, new BfdListener({ ...binding, isShared, onPacket }));
  } catch (error) {
    report({ error: `BFD cannot listen: ${(error as Error).message}` });
  }
}

function receive(bytes: Uint8Array, origin: string): void {
  const packet = decodeControlPacket(bytes);
  if (packet === undefined) return;
  const { yourDiscriminator } = packet;
  const session =
    yourDiscriminator === 0 ? byOrigin.get(origin) : byDiscriminator.get(yourDiscriminator);
  session?.receive(packet);
}

parentPort?.on("message", (order: BfdOrder) => {
  if ("tasks" in order) return follow(order.tasks);
  follow([]);
  // Sockets send in the next turn.
  setImmediate(() => {
    report({ stopped: true });
    parentPort?.close();
  });
});

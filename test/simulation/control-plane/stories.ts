/** What happens to the control plane nodes, and what must be true then. The times are those of the guide. */
import assert from "node:assert/strict";
import { SimulatedPod } from "./simulated-pod.ts";
import { type Host, type ServerFault, PodWorld } from "./world.ts";

interface Story {
  readonly sizes?: readonly number[];
  readonly needsLayer2?: boolean;
  /** Before the pods start. */
  readonly prepare?: (world: PodWorld) => void;
  readonly run: (world: PodWorld) => void;
}

const serverFaults: readonly (readonly [ServerFault, withinMs: number])[] = [
  [{ stops: "killed" }, 500],
  [{ stops: "frozen" }, 7000],
  [{ stops: "no-etcd" }, 7000],
  [{ rhythm: [4000, 600] }, 9000],
  [{ rhythm: [5000, 2000] }, 11_000],
  [{ rhythm: [3000, 3000] }, 25_000],
  [{ rhythm: [2000, 1000] }, 15_000],
  [{ certificate: "expired" }, 4000],
  [{ certificate: "unnamed" }, 4000],
  [{ closesPort: true }, 4000],
  [{ blocks: "bound" }, 4000],
  [{ blocks: "all" }, 5000],
  [{ blocks: "others" }, 9500],
];
/** After several faults. An address without its pod expires within a minute. */
const longestMs = 100_000;

const ownerOf = (world: PodWorld): Host => world.target(world.client) ?? assert.fail("no owner");
const othersOf = (world: PodWorld): Host[] => world.nodes.filter((node) => node !== ownerOf(world));

function change(world: PodWorld, host: Host, fields: Partial<Host>): void {
  world.note(`${host.ip} GETS ${JSON.stringify(fields, (_, value: unknown) => value ?? null)}`);
  Object.assign(host, fields, "fault" in fields && { faultMs: world.nowMs });
  if ("foreignMs" in fields) host.pod?.readInterfaces();
  if (fields.foreignMs !== undefined) world.announce(host);
}

function startPod(world: PodWorld, host: Host): void {
  if (host.isOn) host.pod ??= new SimulatedPod(world, host);
}

function endPod(world: PodWorld, host: Host, isOrderly = world.random() < 0.5): void {
  world.note(`${host.ip} ENDS its pod${isOrderly ? " in order" : ""}`);
  host.pod?.end(isOrderly);
}

function powerOff(world: PodWorld, host: Host): void {
  change(world, host, { isOn: false, pod: undefined, expiresMs: 0, cache: undefined });
}

function pause(world: PodWorld, host: Host): void {
  world.note(`${host.ip} PAUSES`);
  if (host.pod) host.pod.isPaused = true;
}

function heal(world: PodWorld, host: Host): void {
  change(world, host, { isOn: true, hasCable: true, side: 0, fault: undefined });
  host.pod?.resume();
  startPod(world, host);
}

function move(world: PodWorld, to?: Host): void {
  const pod = world.nodes.find((node) => node.pod?.role === "hold" && !node.pod.isPaused)?.pod;
  world.note(`${pod?.host.ip} MOVES to ${to?.ip}`);
  if (pod?.host !== to) pod?.handle({ kind: "move", to: to?.name });
}

/** The guide names the faults that pods cannot notice. */
function isNoticed(
  { nodes }: PodWorld,
  { rhythm, stops, blocks, certificate }: ServerFault,
): boolean {
  if (nodes.some(({ isReleased }) => isReleased)) return stops === "killed" || stops === "frozen";
  if (rhythm) return !nodes[0]!.isBlind;
  if (blocks !== "others" && certificate !== "unnamed") return true;
  return nodes.every(
    (node, at) => node.key === "first" && !node.blocksGossip && node.name === `n${at + 1}`,
  );
}

/** Returns the time in which clients must be served again, if this was the owner. */
function breakServer(world: PodWorld, host: Host): number {
  const [fault, withinMs] = world.pick(serverFaults.filter(([one]) => isNoticed(world, one)));
  change(world, host, { fault });
  return fault.stops === "no-etcd" && host.isBlind ? 40_000 : withinMs;
}

function breakNode(world: PodWorld, host: Host): number {
  const kind = world.pick(["power", "cable", "partition", "server", "server", "server", "server"]);
  if (kind === "server") return breakServer(world, host);
  if (kind === "power") powerOff(world, host);
  else change(world, host, kind === "cable" ? { hasCable: false } : { side: 1 });
  return world.failoverMs + 100;
}

/** The client gets a server without a fault, and only that node has the address. */
function assertServed(world: PodWorld, withinMs: number, forMs = 12_000): void {
  let servedMs = 0;
  for (let sinceMs = 0; servedMs < forMs; sinceMs += 100) {
    world.pass(100);
    const [target, { holders }] = [world.target(world.client), world];
    const isServed = target !== undefined && target.fault === undefined && holders.length === 1;
    servedMs = isServed ? servedMs + 100 : 0;
    if (!isServed && sinceMs > withinMs + 2 * world.gossipMs)
      assert.fail(
        `not served within ${withinMs} ms: the client is at ${target?.ip}, the address on ${holders.map(({ ip }) => ip).join()}`,
      );
  }
}

function assertStays(world: PodWorld, ms: number): void {
  const [owner, { takeovers }] = [ownerOf(world), world];
  world.pass(ms, () => {
    assert.ok(world.takeovers === takeovers, "the address has moved");
    assert.ok(world.target(world.client) === owner, "the client has lost the owner");
  });
}

function upset(world: PodWorld, host: Host): void {
  world.pick([
    () => breakNode(world, host),
    () => breakNode(world, world.target(world.client) ?? host),
    () => endPod(world, host),
    () => pause(world, host),
    () => move(world),
    () => heal(world, host),
    () => heal(world, host),
  ])();
}

/** In the end at least one node is in order. */
function suffer(world: PodWorld, also?: (host: Host) => void): void {
  for (let count = 0; count < 8; count++) {
    upset(world, world.pick(world.nodes));
    also?.(world.pick(world.nodes));
    world.pass(world.pick([0, 100, 500, 2000, 6000]));
  }
  heal(world, world.pick(world.nodes));
  for (const { pod } of world.nodes) if (pod) pod.connections = 0;
  // An address without its pod stays as long as its port is open, which may be for ten minutes.
  for (const node of world.nodes) if (node.expiresMs > world.nowMs + 60_000) startPod(world, node);
  assertServed(world, longestMs);
}

function releaseSome(world: PodWorld): void {
  world.kernelAnswers = true;
  for (const node of world.nodes) node.isReleased = world.random() < 0.5;
}

function splitKeys(world: PodWorld): void {
  for (const node of world.nodes) node.key = world.pick(["first", "second", "third"]);
}

export const stories: Readonly<Record<string, Story>> = {
  "CP-12, CP-18: after each fault of the owner clients are served in time, and it does not get the address back":
    {
      run(world) {
        for (let round = 0; round < 2; round++) {
          const owner = ownerOf(world);
          assertServed(world, breakNode(world, owner), 6000);
          heal(world, owner);
          assertServed(world, 3000, 8000);
          assertStays(world, 3000);
          // A node whose address has failed is doubted for a minute.
          if (world.nodes.length === 2) return;
        }
      },
    },
  "CP-12, CP-18: so they are if all nodes but one have a fault": {
    sizes: [3, 4, 5],
    run(world) {
      const spared = world.pick(othersOf(world));
      const times = world.nodes.map((node) => (node === spared ? 0 : breakNode(world, node)));
      assertServed(
        world,
        times.reduce((sum, ms) => sum + ms + 4000, 0),
      );
    },
  },
  "CP-13, CP-18: and if pods restart during the fault": {
    run(world) {
      const withinMs = breakServer(world, ownerOf(world));
      for (const node of world.nodes) {
        if (world.random() < 0.3) continue;
        world.pass(world.pick([0, 500]));
        endPod(world, node);
        startPod(world, node);
      }
      // A pod that has never had an answer does not know that it is blind too.
      assertServed(world, world.nodes[0]!.isBlind ? 45_000 : withinMs + 8000);
    },
  },
  "CP-12, CP-13: and after any series of faults, repairs and moves": {
    sizes: [1, 2, 3, 3, 4, 5],
    run: (world) => suffer(world),
  },
  "CP-12: a slow etcd moves nothing, however often it hits the servers at other moments": {
    run(world) {
      for (let spell = 0; spell < 4; spell++) {
        const lengthMs = world.pick([4000, 8000, 15_000]);
        // With the time that a check takes, the pods see them up to 5 s apart.
        const skewed = (ms: number): number => world.nowMs + ms + world.random() * 3300;
        for (const node of world.nodes)
          change(world, node, { slowEtcd: { fromMs: skewed(0), toMs: skewed(lengthMs) } });
        assertStays(world, lengthMs + world.pick([5000, 10_000]));
      }
    },
  },
  "CP-12, CP-18: nothing moves when all servers have the same fault": {
    run(world) {
      const [fault] = world.pick(
        serverFaults.filter(([{ blocks }]) => !blocks || blocks === "bound"),
      );
      for (const node of world.nodes) change(world, node, { fault });
      // A node that has not noticed its own dead server yet takes the address at once.
      if (fault.stops === "killed") world.pass(1500);
      assertStays(world, 40_000);
    },
  },
  "CP-13, CP-21: restarts, upgrades and a new key on one node after the other move nothing": {
    sizes: [1, 2, 3, 5],
    needsLayer2: true,
    prepare(world) {
      // The released pod leaves its address to the kernel.
      if (world.kernelAnswers && !world.hasProxyArp && world.random() < 0.5)
        for (const node of world.nodes) node.isReleased = true;
    },
    run(world) {
      for (const node of world.nodes) {
        endPod(world, node);
        assertStays(world, world.pick([100, 1000, 5000]));
        node.isReleased = false;
        startPod(world, node);
        assertStays(world, world.pick([1000, 4000]));
      }
      for (const node of world.nodes) {
        change(world, node, { key: "second" });
        assertStays(world, 3000);
      }
    },
  },
  "CP-20: pods with other keys, blocked gossip or equal host names have one owner, which serves": {
    needsLayer2: true,
    prepare(world) {
      const [host, kind] = [world.pick(world.nodes), world.random()];
      if (kind < 0.6) splitKeys(world);
      else if (kind < 0.8) change(world, host, { blocksGossip: true });
      else world.nodes[1]!.name = "n1";
    },
    run(world) {
      const owner = ownerOf(world);
      assertServed(world, breakNode(world, owner) + 4000);
      heal(world, owner);
      assertServed(world, 10_000);
    },
  },
  "CP-20, CP-21: also after any series of faults, while keys change": {
    needsLayer2: true,
    prepare: (world) => change(world, world.pick(world.nodes), { key: "second" }),
    run(world) {
      suffer(world, (host) => {
        if (world.random() < 0.5) change(world, host, { key: world.pick(["second", "third"]) });
        if (world.random() < 0.5) endPod(world, host);
        if (world.random() < 0.8) startPod(world, host);
      });
    },
  },
  "CP-12: also beside released pods, which are upgraded meanwhile": {
    prepare: releaseSome,
    run(world) {
      suffer(world, (host) => {
        if (world.random() < 0.7 || world.nodes.filter((node) => node.isReleased).length < 2)
          return;
        endPod(world, host);
        host.isReleased = false;
        startPod(world, host);
      });
    },
  },
  "CP-18: a firewall on all nodes moves the address ever more rarely, and a repaired node gets it":
    {
      run(world) {
        const [fault, { takeovers }] = [{ blocks: world.pick(["all", "others"] as const) }, world];
        for (const node of world.nodes) change(world, node, { fault });
        world.pass(55_000);
        assert.ok(world.takeovers - takeovers < world.nodes.length, "the address goes round");
        heal(world, world.pick(world.nodes));
        assertServed(world, longestMs);
      },
    },
  "CP-12: beside released pods a dead node or server loses the address, and one owner is left": {
    prepare: releaseSome,
    run(world) {
      const owner = ownerOf(world);
      const fault = world.pick(serverFaults.slice(0, 2));
      const isOff = world.random() < 0.4;
      change(world, owner, isOff ? { hasCable: false } : { fault: fault[0] });
      assertServed(world, isOff ? world.failoverMs + 200 : fault[1]);
      heal(world, owner);
      assertServed(world, 3000, 8000);
      // Released pods do not know this fault, and must not fight over it.
      change(world, ownerOf(world), { fault: { certificate: "expired" } });
      world.pass(10_000);
      assertStays(world, 10_000);
    },
  },
  "CP-13, CP-19: kube-vip or keepalived keeps the address wherever it moves, and its last node inherits it":
    {
      needsLayer2: true,
      prepare(world) {
        if (world.random() < 0.5) change(world, world.pick(world.nodes), { foreignMs: 0 });
      },
      run(world) {
        let holder = ownerOf(world);
        for (let count = 0; count < 3; count++) {
          change(world, holder, { foreignMs: undefined });
          world.pass(world.pick([0, 0, 300, 3000]));
          holder = world.pick(world.nodes);
          change(world, holder, { foreignMs: world.nowMs });
          assertServed(world, 3000, 5000);
        }
        change(world, holder, { foreignMs: undefined });
        assertServed(world, 2000, 5000);
        assert.equal(ownerOf(world).ip, holder.ip);
      },
    },
  "CP-13, CP-19: a printer keeps its address, and clients follow the owner when it has gone": {
    sizes: [1, 2, 3],
    needsLayer2: true,
    prepare(world) {
      if (world.random() < 0.5)
        change(world, world.printer, {
          foreignMs: 0,
          fault: world.pick([{ blocks: "all" }, { stops: "killed" }]),
        });
    },
    run(world) {
      change(world, world.printer, { foreignMs: world.printer.foreignMs ?? world.nowMs });
      world.pass(world.pick([500, 5000, 20_000]));
      change(world, world.printer, { foreignMs: undefined });
      assertServed(world, 5000);
    },
  },
  "CP-22: no planned move leaves a moment without a server, and a fault after it is met in time": {
    run(world) {
      for (let count = 0; count < 4; count++) {
        const [from, to] = [ownerOf(world), world.pick(othersOf(world))];
        from.pod!.connections = world.pick([0, 1, 1]);
        move(world, to);
        world.pass(world.pick([1000, 4000]), () =>
          assert.equal(world.connect(world.client), "open"),
        );
        assert.deepEqual(from.pod!.outcome, {
          kind: "moved",
          owner: to.name,
          keepsConnections: true,
        });
        assert.deepEqual(
          world.holders.map(({ ip }) => ip),
          [ownerOf(world).ip],
        );
        assert.equal(ownerOf(world).ip, to.ip);
      }
      assertServed(world, breakNode(world, ownerOf(world)));
    },
  },
};

/** An error has the history. */
export function seededHistory(story: Story, seed: number): void {
  const world = new PodWorld(
    seed * 7919 + Object.values(stories).indexOf(story),
    story.sizes ?? [2, 3, 3, 4, 5],
  );
  const settings = {
    isRouted: !story.needsLayer2 && world.random() < 0.25,
    kernelAnswers: world.random() < 0.6,
    hasProxyArp: world.random() < 0.15,
    failoverMs: world.pick([250, 500, 500, 500, 2000]),
    gossipMs: world.pick([5, 20, 200]),
  };
  Object.assign(world, settings);
  const blind = world.pick([0, 0, 0, 1]);
  for (const node of world.nodes) node.isBlind = world.random() < blind;
  try {
    story.prepare?.(world);
    for (const node of world.nodes) world.after(world.random() * 2000, () => startPod(world, node));
    if (world.printer.foreignMs === undefined) assertServed(world, 12_000, 7000);
    else world.pass(10_000);
    story.run(world);
  } catch (error) {
    const history = [JSON.stringify({ ...settings, blind }), ...world.log.slice(-200)].join("\n");
    throw new Error(`${(error as Error).message}\n${history}\n${world.nowMs} is the end`, {
      cause: error,
    });
  }
}

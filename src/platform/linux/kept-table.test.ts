import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeTable } from "../../../test/support/fake-nftables.ts";
import { detourTable, pingTable, WantedTable } from "../../protocols/netfilter/index.ts";
import { KeptTable, type TableConnection } from "./kept-table.ts";

const name = { family: 4, name: "t" } as const;
const lease = { keys: [Uint8Array.of(1)], durationMs: 3000, renewalMs: 1000, checkMs: 100 };
const element = (last: number) => ({ key: Uint8Array.of(192, 0, 2, last) });

function lasting(last = 1): WantedTable {
  const wanted = new WantedTable(pingTable(name), lease);
  wanted.setElement("addresses", element(last));
  return wanted;
}

/** It stalls until the test lets it work, and then keeps the order of the calls, as the real sockets do. */
class FakeKernel {
  readonly table = new FakeTable();
  readonly #work: (() => void)[] = [];
  connections = 0;
  transactions = 0;
  isCopy = false;
  refusesNext: "socket" | "transaction" | undefined;

  connect(): TableConnection {
    this.#refuse("socket");
    this.connections++;
    return {
      transact: (messages) => {
        const { promise, resolve } = Promise.withResolvers<void>();
        const made = promise.then(() => {
          this.transactions++;
          this.#refuse("transaction");
          this.table.apply(messages);
        });
        this.#work.push(resolve);
        return made;
      },
      handle: () => this.table.handle?.toString(),
      hasRulesetChanged: () => true,
      hasOriginalGuard: () => !this.isCopy,
      counted: () => 0,
      countedElements: () => new Map(),
      close: () =>
        void this.#work.push(() => {
          this.connections--;
          if (this.table.sets.has("pods")) this.table.remove();
        }),
    };
  }

  async work(steps = Infinity): Promise<void> {
    await nextTurn();
    for (let step = 0; step < steps && this.#work.length > 0; step++) {
      this.#work.shift()!();
      await nextTurn();
    }
  }

  #refuse(call: "socket" | "transaction"): void {
    if (this.refusesNext !== call) return;
    this.refusesNext = undefined;
    throw Object.assign(new Error(call), { code: "EPERM" });
  }
}

function open(context: TestContext, inherits = false) {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const kernel = new FakeKernel();
  const reports: string[] = [];
  const kept = new KeptTable({
    ...name,
    inherits,
    connect: () => kernel.connect(),
    onFailure: () => reports.push("failed"),
    onLost: () => reports.push("lost"),
  });
  const write = (wanted: WantedTable | undefined) => Promise.all([kept.set(wanted), kernel.work()]);
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += lease.checkMs) {
      context.mock.timers.tick(lease.checkMs);
      await kernel.work();
    }
  };
  return {
    kernel,
    kept,
    reports,
    write,
    pass,
    addresses: () => kernel.table.addressesIn("addresses"),
  };
}

describe("the keeper of a table", { timeout: 60_000 }, () => {
  it("FWD-11: gathers the changes that are made while the kernel stalls in one transaction", async (context) => {
    const { kernel, kept, addresses } = open(context);
    const wanted = lasting();
    const seen = [1, 2, 3].map((last) => {
      wanted.setElement("addresses", element(last));
      return kept.set(wanted).then(() => addresses().length);
    });
    await kernel.work();
    assert.deepEqual([await Promise.all(seen), kernel.transactions], [[1, 3, 3], 2]);
  });

  it("FWD-7: renews the lease of a healthy table, and writes nothing else", async (context) => {
    const { kernel, kept, reports, write, pass } = open(context);
    await write(lasting());
    assert.equal(kernel.table.sets.get("lease")?.size, 1);
    kernel.table.sets.get("lease")!.clear();
    await pass(3 * lease.renewalMs);
    assert.deepEqual(
      [kernel.transactions, kernel.table.sets.get("lease")?.size, reports],
      [4, 1, []],
    );
    assert.ok(kept.counters);
  });

  const losses: Record<string, (kernel: FakeKernel) => unknown> = {
    removed: (kernel) => kernel.table.remove(),
    replaced: (kernel) => kernel.table.write(lasting(9)),
    "loaded from a saved ruleset": (kernel) => (kernel.isCopy = true),
  };
  for (const [how, lose] of Object.entries(losses)) {
    it(`FWD-7, FWD-10: reports once that its table was ${how}, and writes the next`, async (context) => {
      const { kernel, kept, reports, write, pass, addresses } = open(context);
      const wanted = lasting();
      await write(wanted);
      lose(kernel);
      await pass(lease.checkMs);
      assert.deepEqual([reports, kept.counters, kept.failure], [["lost"], undefined, undefined]);
      wanted.setElement("addresses", element(5));
      await write(wanted);
      await pass(2 * lease.renewalMs);
      assert.equal(kernel.transactions, 1);
      kernel.isCopy = false;
      await write(lasting(2));
      await pass(lease.checkMs);
      assert.deepEqual([reports, addresses()], [["lost"], ["192.0.2.2"]]);
    });
  }

  it("FWD-7: takes an error for a loss if the table is gone", async (context) => {
    const { kernel, reports, write } = open(context);
    const wanted = lasting();
    await write(wanted);
    kernel.table.remove();
    wanted.setElement("addresses", element(2));
    await write(wanted);
    assert.deepEqual(reports, ["lost"]);
  });

  it("FWD-11: removes its table after an error, and tries again only with another", async (context) => {
    const { kernel, kept, reports, write, pass, addresses } = open(context);
    const wanted = lasting();
    await write(wanted);
    kernel.refusesNext = "transaction";
    for (const last of [2, 3]) {
      wanted.setElement("addresses", element(last));
      await write(wanted);
    }
    await pass(lease.renewalMs);
    assert.deepEqual(
      [reports, kernel.table.handle, kernel.connections],
      [["failed"], undefined, 0],
    );
    assert.match(kept.failure!.problem, /NET_ADMIN/);
    await write(lasting(4));
    assert.deepEqual([kept.failure, addresses()], [undefined, ["192.0.2.4"]]);
  });

  it("FWD-11: reports a socket that it cannot open", async (context) => {
    const { kernel, reports, write } = open(context);
    kernel.refusesNext = "socket";
    await write(lasting());
    assert.deepEqual([reports, kernel.connections], [["failed"], 0]);
  });

  it("FWD-11: ignores the error of a table that was replaced meanwhile", async (context) => {
    const { kernel, kept, reports, write, addresses } = open(context);
    kernel.refusesNext = "transaction";
    void kept.set(lasting());
    await write(lasting(2));
    assert.deepEqual([reports, addresses()], [[], ["192.0.2.2"]]);
  });

  it("FWD-7: replaces a lasting table in one transaction", async (context) => {
    const { kernel, write, addresses } = open(context);
    await write(lasting());
    await write(lasting(2));
    assert.deepEqual([kernel.transactions, addresses()], [2, ["192.0.2.2"]]);
  });

  it("NODE-7: ends a table that has an owner before it creates the next", async (context) => {
    const { kernel, kept, reports, write } = open(context);
    void kept.set(new WantedTable(detourTable(4, "t")));
    await write(new WantedTable(detourTable(4, "t")));
    assert.deepEqual([reports, kernel.table.handle, kernel.transactions], [[], 2, 2]);
  });

  for (const inherits of [true, false]) {
    it(`FWD-8: ${inherits ? "removes a table that it inherits" : "leaves a foreign table alone"}`, async (context) => {
      const { kernel, write } = open(context, inherits);
      kernel.table.write(lasting());
      await write(undefined);
      await write(undefined);
      assert.deepEqual(
        [kernel.table.handle, kernel.transactions, kernel.connections],
        inherits ? [undefined, 1, 0] : [1, 0, 0],
      );
    });
  }

  for (const steps of [0, 1, 2]) {
    for (const isRemoved of [false, true]) {
      it(`FWD-7, FWD-8: ${isRemoved ? "removes" : "leaves"} its table if it stops after ${steps} of 2 transactions`, async (context) => {
        const { kernel, kept, reports, pass } = open(context);
        const wanted = lasting();
        const writes = [kept.set(wanted)];
        wanted.setElement("addresses", element(2));
        writes.push(kept.set(wanted));
        await kernel.work(steps);
        if (isRemoved) void kept.set(undefined);
        else kept.close();
        await kernel.work();
        await Promise.all(writes);
        const { transactions } = kernel;
        await pass(lease.renewalMs);
        assert.deepEqual(
          [kernel.table.handle, kernel.connections, kernel.transactions, reports],
          [isRemoved ? undefined : 1, 0, transactions, []],
        );
      });
    }
  }
});

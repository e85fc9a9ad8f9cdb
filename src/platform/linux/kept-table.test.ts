import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeTable } from "../../../test/support/fake-nftables.ts";
import { atEachAwait, failEachRequest, type Run } from "../../../test/support/interruptions.ts";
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
      renew(messages) {
        return this.transact(messages);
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

describe("a kept table that is interrupted", () => {
  /** Writes a table, edits it and replaces it. Each transaction is an effect, and they keep their order. */
  function interruptible(run: Run) {
    const kernel = new FakeKernel();
    const reports: string[] = [];
    let line: Promise<unknown> = Promise.resolve();
    const transact = (messages: readonly Uint8Array[]): Promise<void> => {
      const made = line.then(() => run.effect("transaction", () => kernel.table.apply(messages)));
      line = made.catch(() => undefined);
      return made;
    };
    const close = (): void => void kernel.connections--;
    const kept = new KeptTable({
      ...name,
      connect: () => ({ ...kernel.connect(), transact, close }),
      onFailure: () => reports.push("failed"),
      onLost: () => reports.push("lost"),
    });
    run.context.after(() => kept.close());
    const work = async (isOver: () => boolean = () => false): Promise<void> => {
      const first = lasting(1);
      await kept.set(first);
      first.setElement("addresses", element(2));
      for (const wanted of [first, lasting(3)]) if (!isOver()) await kept.set(wanted);
    };
    return { kernel, kept, reports, work };
  }

  for (const [what, wanted, expected] of [
    ["another table", () => lasting(9), [["192.0.2.9"], 1, true]],
    ["its removal", () => undefined, [[], 0, false]],
  ] as const)
    it(`FWD-11: takes ${what} during any transaction, and reports nothing`, async (context) => {
      const seen = await atEachAwait(context, async (run) => {
        const { kernel, kept, reports, work } = interruptible(run);
        let isOver = false;
        run.interruptWith(() => {
          isOver = true;
          return kept.set(wanted());
        });
        await work(() => isOver);
        await run.calm();
        assert.deepEqual(reports, []);
        return [
          kernel.table.addressesIn("addresses"),
          kernel.connections,
          kept.counters !== undefined,
        ];
      });
      assert.deepEqual(seen, expected);
    });

  it("FWD-11: writes the next table after the failure of any transaction", async (context) => {
    const seen = await failEachRequest(context, async (run) => {
      const { kernel, kept, work } = interruptible(run);
      await work();
      await run.calm();
      await kept.set(lasting(9));
      return [kernel.table.addressesIn("addresses"), kernel.connections, kept.failure, kept.isLost];
    });
    assert.deepEqual(seen, [["192.0.2.9"], 1, undefined, false]);
  });

  it("FWD-11: writes the changes that come during a second stall too", async (context) => {
    const { kernel, kept, addresses } = open(context);
    const wanted = lasting(1);
    for (const stall of [
      [2, 3],
      [4, 5],
    ]) {
      for (const last of stall) {
        wanted.setElement("addresses", element(last));
        void kept.set(wanted);
      }
      await kernel.work();
    }
    assert.deepEqual([addresses().length, kernel.transactions], [5, 4]);
  });

  it("FWD-7: reports one loss, after several tables and with a transaction under way", async (context) => {
    const { kernel, kept, reports, write } = open(context);
    const wanted = lasting(3);
    for (const table of [lasting(1), lasting(2), wanted]) await write(table);
    wanted.setElement("addresses", element(4));
    void kept.set(wanted);
    kernel.table.remove();
    context.mock.timers.tick(lease.checkMs);
    await kernel.work();
    assert.deepEqual(reports, ["lost"]);
  });

  it("FWD-7: renews only the lease of its last table, and none after its end", async (context) => {
    const { kernel, kept, write, pass } = open(context);
    for (const last of [1, 2, 3]) await write(lasting(last));
    await pass(2000);
    kept.close();
    await pass(2000);
    assert.deepEqual([kernel.transactions, kernel.connections], [5, 0]);
  });
});

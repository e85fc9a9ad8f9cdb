/** The test's side of client-program.ts. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { LineProgram } from "../support/index.ts";
import { nodeCommand } from "../wire/wire-rig.ts";
import type { ClientOrder, Flow } from "./client-program.ts";

export const flowsCommand = [...nodeCommand, join(import.meta.dirname, "client-program.ts")];

/** The flows of one process on the client. */
export class Flows {
  readonly program: LineProgram;

  constructor(program: LineProgram) {
    this.program = program;
  }

  async order(order: ClientOrder): Promise<Flow[]> {
    const from = this.program.lines.length;
    this.program.write(JSON.stringify(order));
    return JSON.parse(await this.program.line(Boolean, from));
  }

  look(withinMs = 45_000): Promise<Flow[]> {
    return this.order({ look: withinMs });
  }

  /** Asserts that each flow is served, and has never had another pod. */
  async expectAllServed(): Promise<Flow[]> {
    const flows = await this.look();
    const harmed = flows.filter(({ state, pods }) => state !== "served" || pods.length > 1);
    assert.deepEqual(
      countBy(
        harmed,
        ({ host, isUdp, state, pods }) =>
          `${host} ${isUdp ? "UDP" : "TCP"} ${state} ${pods.join()}`,
      ),
      {},
    );
    return flows;
  }
}

export function countBy<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
): Record<string, number> {
  const groups = [...Map.groupBy(items, keyOf)].map(([key, some]) => [key, some.length] as const);
  return Object.fromEntries(groups.sort(([a], [b]) => a.localeCompare(b)));
}

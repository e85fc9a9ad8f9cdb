/** Writes the chains and elements of balanced ports. Ports with the same pods on the same nodes share their chains. */
import type { ElementCounts, NftTable } from "../../platform/linux/index.ts";
import { type Choice, portKey, rendezvousRules } from "../../protocols/netfilter/index.ts";
import type { PortChoices } from "./port-choices.ts";

interface SharedChain {
  readonly name: string;
  users: number;
}

const sets = ["first", "instead", "second", "second-datagrams", "served", "sole"] as const;

function keyOf({ kind, weights, hasAffinity }: Choice): string {
  return `${kind} ${hasAffinity} ${[...weights].map(String).sort().join(" ")}`;
}

const hexKey = (port: PortChoices): string => Buffer.from(portKey(port)).toString("hex");

export class BalancedPorts {
  readonly #table: NftTable;
  readonly #self: string;
  readonly #ports = new Map<string, readonly PortChoices[]>();
  /** By `hexKey`. While an address changes hands, two Services may have the same port. The later one counts. */
  readonly #writers = new Map<string, Map<string, PortChoices>>();
  /** By `keyOf`. */
  readonly #chains = new Map<string, SharedChain>();
  #created = 0;

  constructor(table: NftTable, self: string) {
    this.#table = table;
    this.#self = self;
  }

  get byService(): ReadonlyMap<string, readonly PortChoices[]> {
    return this.#ports;
  }

  set(service: string, ports: readonly PortChoices[]): void {
    const before = this.#ports.get(service) ?? [];
    for (const choice of choicesOf(ports)) this.#use(choice);
    for (const port of before) this.#writers.get(hexKey(port))?.delete(service);
    for (const port of ports) {
      const key = hexKey(port);
      this.#writers.set(key, (this.#writers.get(key) ?? new Map()).set(service, port));
    }
    for (const port of [...before, ...ports]) this.#write(port);
    for (const choice of choicesOf(before)) this.#release(choice);
    if (ports.length > 0) this.#ports.set(service, ports);
    else this.#ports.delete(service);
  }

  /** What this node has served, by Service. Throws `SystemCallError`. */
  counts(): [service: string, counts: ElementCounts][] {
    const counted = this.#table.countedElements("served");
    return [...this.#ports].flatMap(([service, ports]) =>
      ports.flatMap((port) => {
        const counts = counted.get(hexKey(port));
        return counts === undefined ? [] : [[service, counts] as [string, ElementCounts]];
      }),
    );
  }

  #write(of: PortChoices): void {
    const [table, key] = [this.#table, portKey(of)];
    const port = [...(this.#writers.get(hexKey(of))?.values() ?? [])].at(-1);
    for (const set of sets) table.deleteElement(set, { key });
    if (port === undefined) return void this.#writers.delete(hexKey(of));
    const jumpTo = (choice: Choice) => ({ key, chain: this.#chains.get(keyOf(choice))!.name });
    table.setElement("served", { key });
    table.setElement("first", jumpTo(port.first));
    if (port.isWithoutPod) table.setElement("instead", jumpTo(port.first));
    const isTcp = port.protocol === "TCP";
    if (port.second) table.setElement(isTcp ? "second" : "second-datagrams", jumpTo(port.second));
    if (port.isSole && !isTcp) table.setElement("sole", { key });
  }

  #use(choice: Choice): void {
    const key = keyOf(choice);
    const chain = this.#chains.get(key) ?? { name: `${choice.kind}-${++this.#created}`, users: 0 };
    this.#chains.set(key, chain);
    if (chain.users++ === 0)
      this.#table.setRules({ [chain.name]: rendezvousRules(choice, this.#self) });
  }

  #release(choice: Choice): void {
    const key = keyOf(choice);
    const chain = this.#chains.get(key)!;
    if (--chain.users > 0) return;
    this.#chains.delete(key);
    this.#table.deleteChain(chain.name);
  }
}

function choicesOf(ports: readonly PortChoices[]): Choice[] {
  return ports.flatMap(({ first, second }) => (second ? [first, second] : first));
}

/** ExaBGP. It has no table, and hands what it receives to a program. That writes it to a file, from which the table is made. */
import assert from "node:assert/strict";
import { Router, type RouterRoute } from "./router.ts";

const [file, recorder, received] = ["/run/exabgp.conf", "/run/recorder.py", "/run/received"];

/** What we read of its events. */
interface ExabgpEvent {
  readonly type: string;
  readonly neighbor: {
    readonly address: { readonly peer: string };
    readonly state?: string;
    readonly message?: { readonly update?: Update };
  };
}

interface Update {
  readonly attribute?: unknown;
  /** By family, and by next hop. */
  readonly announce?: Readonly<Record<string, Readonly<Record<string, readonly Nlri[]>>>>;
  readonly withdraw?: Readonly<Record<string, readonly Nlri[]>>;
}

interface Nlri {
  readonly nlri: string;
}

/** By prefix. Each prefix has one neighbour alone. */
type Table = Map<string, RouterRoute & { readonly peer: string }>;

export class Exabgp extends Router {
  protected readonly bgpDaemon = "exabgp";
  readonly forwards = false;

  /** Each `neighbor` of the configuration must report to the process `recorder`. */
  async startBgp(configuration: string): Promise<void> {
    const settings = [
      // It gives up no permissions: they are root's in a namespace of the test.
      "exabgp_daemon_user=root",
      "exabgp_api_cli=false",
      "exabgp_api_ack=false",
      "exabgp_log_level=WARNING",
    ];
    const script = `import sys\nout = open("${received}", "a", 1)\nfor line in sys.stdin: out.write(line)\n`;
    const process = `process recorder { run /usr/bin/python3 ${recorder}; encoder json; }`;
    this.host.write(received, "");
    this.host.write(recorder, script);
    this.host.write(file, `${process}\n${configuration}\n`);
    await this.host.startDaemon("exabgp", ["python3", "-m", "exabgp", file], settings);
    await this.expectListener();
    // It starts the recorder when its configuration is loaded.
    const pid = this.host.pidOf("exabgp");
    await this.expect(() => assert.ok(this.host.read(`/proc/${pid}/task/${pid}/children`)));
  }

  #events(): readonly ExabgpEvent[] {
    // The last line is empty, or not complete yet.
    const lines = this.host.read(received).split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as ExabgpEvent);
  }

  route(prefix: string): Promise<RouterRoute | undefined> {
    const table: Table = new Map();
    for (const event of this.#events()) apply(event, table);
    return Promise.resolve(table.get(prefix));
  }

  protected established(): Promise<readonly string[]> {
    const changes = this.#events().filter(({ type }) => type === "state");
    const states = new Map(changes.map(({ neighbor }) => [neighbor.address.peer, neighbor.state]));
    return Promise.resolve([...states].flatMap(([peer, state]) => (state === "up" ? peer : [])));
  }
}

function apply({ type, neighbor }: ExabgpEvent, table: Table): void {
  const { peer } = neighbor.address;
  if (type === "state" && neighbor.state === "down") {
    for (const [prefix, route] of table) if (route.peer === peer) table.delete(prefix);
  }
  const { attribute, announce = {}, withdraw = {} } = neighbor.message?.update ?? {};
  for (const { nlri } of Object.values(withdraw).flat()) table.delete(nlri);
  for (const [hop, found] of Object.values(announce).flatMap((hops) => Object.entries(hops))) {
    const text = `${hop} ${JSON.stringify(attribute)} from ${peer}`;
    for (const { nlri } of found) table.set(nlri, { peer, nextHops: [hop], isUsed: true, text });
  }
}

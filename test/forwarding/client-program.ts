/** Keeps flows to pod-program.ts busy. Each line of input is a `ClientOrder`, and gets one line of JSON. */
import { createSocket } from "node:dgram";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export interface FlowPlan {
  readonly host: string;
  readonly count: number;
  readonly port?: number;
  readonly isUdp?: boolean;
  /** Of each datagram. */
  readonly bytes?: number;
  /** The flows take these source addresses in turn. */
  readonly from?: readonly string[];
  /** The connections receive data without end. */
  readonly downloads?: boolean;
}

export type ClientOrder =
  | { readonly open: readonly FlowPlan[] }
  /** Waits so many milliseconds at most, until each flow has had an answer to a later message, or is broken. */
  | { readonly look: number };

export interface Flow {
  readonly host: string;
  readonly isUdp: boolean;
  state: "served" | "broken" | "silent";
  /** Of the last answer. */
  pod?: string | undefined;
  client?: string | undefined;
  bytes: number;
  /** All pods that have answered. */
  readonly pods: string[];
}

const pauseMs = 200;
const flows: { flow: Flow; answers: number }[] = [];

function open(
  { host, port = 80, isUdp = false, bytes = 1, downloads }: FlowPlan,
  from?: string,
): void {
  const flow: Flow = { host, isUdp, state: "silent", bytes: 0, pods: [] };
  const own = { flow, answers: 0 };
  flows.push(own);
  const take = (data: Buffer): void => {
    own.answers++;
    if (downloads) return void (flow.bytes += data.length);
    const [pod = "", client, length] = String(data).split("\n")[0]!.split(" ");
    Object.assign(flow, { pod, client, bytes: Number(length) });
    if (!flow.pods.includes(pod)) flow.pods.push(pod);
  };
  const repeat = (send: () => unknown): void => {
    send();
    if (!downloads) setInterval(send, pauseMs);
  };
  if (isUdp) {
    const socket = createSocket(host.includes(":") ? "udp6" : "udp4", take).on("error", () => {});
    const begin = () =>
      socket.connect(port, host, () => repeat(() => socket.send(Buffer.alloc(bytes))));
    return void socket.bind(0, from, begin);
  }
  const socket = connect({ host, port, ...(from && { localAddress: from }) }, () =>
    repeat(() => socket.writable && socket.write(downloads ? "download" : "?")),
  );
  socket.on("data", take).on("error", () => undefined);
  socket.on("close", () => (flow.state = "broken"));
}

async function look(withinMs: number): Promise<Flow[]> {
  // The first answer may have been on its way.
  const wanted = flows.map(({ answers }) => answers + 2);
  const isServed = (index: number): boolean => flows[index]!.answers >= wanted[index]!;
  const endMs = performance.now() + withinMs;
  const isPending = () =>
    flows.some(({ flow }, index) => flow.state !== "broken" && !isServed(index));
  while (isPending() && performance.now() < endMs) await sleep(20);
  return flows.map(({ flow }, index) =>
    flow.state === "broken" ? flow : { ...flow, state: isServed(index) ? "served" : "silent" },
  );
}

for await (const line of createInterface(process.stdin)) {
  const order = JSON.parse(line) as ClientOrder;
  for (const plan of "open" in order ? order.open : []) {
    for (let index = 0; index < plan.count; index++)
      open(plan, plan.from?.[index % plan.from.length]);
  }
  console.log(JSON.stringify("look" in order ? await look(order.look) : []));
}
process.exit(0);

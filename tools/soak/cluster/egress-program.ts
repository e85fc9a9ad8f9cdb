/**
 * The program of the pods with egress. It begins at the first request for `/SERVER=SOURCE,...`, and then holds and opens connections to
 * each server, which tells it the source that it sees. Each such request is answered with the losses since the last one.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import type { ClientReport } from "../../../test/platforms/clients.ts";

const serverPort = 25;
const heldConnections = 20;
const pending = new Set<Promise<unknown>>();
let report: ClientReport | undefined;

async function ask(socket: Socket, source: string, limitMs: number): Promise<void> {
  if (socket.destroyed) throw new Error("closed");
  socket.write("?");
  const [seen] = await once(socket, "data", { signal: AbortSignal.timeout(limitMs) });
  if (String(seen) !== source) throw new Error(`the server sees ${seen}`);
}

/** Without `keeps`, each attempt has a new connection. */
async function repeat(host: string, source: string, keeps: boolean): Promise<never> {
  for (let held: Socket | undefined; ; await delay(keeps ? 1000 : 200)) {
    const [own, at, isOpen] = [report!, new Date().toISOString(), held !== undefined];
    const socket = held ?? connect(serverPort, host).on("error", () => undefined);
    held = keeps ? socket : undefined;
    own.attempts++;
    const result = ask(socket, source, isOpen ? 20_000 : 5000).catch(({ message }: Error) => {
      const error = `${isOpen ? "open" : "new"} connection of ${process.env["HOSTNAME"]}: ${message}`;
      own.losses.push({
        at,
        service: "mail",
        address: source,
        kind: "egress",
        error,
        pod: undefined,
      });
      held = undefined;
    });
    pending.add(result);
    await result;
    pending.delete(result);
    if (held === undefined) socket.destroy();
  }
}

async function takeReport(path: string): Promise<ClientReport> {
  const last = report;
  report = { attempts: 0, losses: [] };
  for (const pair of last ? [] : path.slice(1).split(",")) {
    const [host = "", source = ""] = pair.split("=");
    for (let count = 0; count <= heldConnections; count++) void repeat(host, source, count > 0);
  }
  if (last) await Promise.all(pending);
  return last ?? { attempts: 0, losses: [] };
}

createServer(({ url = "" }, reply) => {
  void takeReport(url).then((taken) => reply.end(JSON.stringify(taken)));
}).listen(3000, "::");
process.on("SIGTERM", () => process.exit(0));

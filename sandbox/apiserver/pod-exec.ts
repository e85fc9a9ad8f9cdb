/**
 * `kubectl exec`: a command in a container, its input and output as messages of a WebSocket.
 *
 * Left out: SPDY, which kubectl before 1.31 speaks, terminals, attach and port-forward.
 */
import type { ChildProcess } from "node:child_process";
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { type JsonObject, formatJson } from "../../src/base/index.ts";
import { ApiError, badRequest } from "./api-error.ts";
import { targetOf } from "./request.ts";
import type { ServerState } from "./server-state.ts";
import { acceptKey, encodeMessage, WebSocketReader, opcodes } from "./websocket.ts";

/** The first byte of each message says which stream it belongs to. */
const channels = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 } as const;
const protocols = ["v5.channel.k8s.io", "v4.channel.k8s.io"];

interface Started {
  readonly child: ChildProcess;
  readonly protocol: string;
}

/** Answers a request to upgrade the connection. Never throws. */
export function upgrade(state: ServerState, incoming: IncomingMessage, socket: Duplex): void {
  socket.on("error", () => socket.destroy());
  try {
    const { child, protocol } = start(state, incoming);
    const key = acceptKey(incoming.headers["sec-websocket-key"] ?? "");
    socket.write(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
        `Sec-WebSocket-Accept: ${key}\r\nSec-WebSocket-Protocol: ${protocol}\r\n\r\n`,
    );
    connect(child, socket);
  } catch (error) {
    const refusal = error instanceof ApiError ? error : badRequest((error as Error).message);
    const text = formatJson(refusal.status());
    socket.end(
      `HTTP/1.1 ${refusal.code} Refused\r\nContent-Type: application/json\r\nConnection: close\r\n` +
        `Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
    );
  }
}

/** Throws an ApiError if the command is not allowed or not possible. */
function start(state: ServerState, incoming: IncomingMessage): Started {
  const { pathname: path, searchParams: query } = new URL(incoming.url ?? "/", "http://server");
  const target = targetOf(path);
  if (target === undefined || target.plural !== "pods" || target.subresource !== "exec") {
    throw badRequest("only pods/exec is served over an upgraded connection");
  }
  const user = state.access.authenticate(incoming.headers.authorization);
  const words = { accept: "", contentType: "", userAgent: "", body: undefined, warnings: [] };
  state.access.authorize({ method: "POST", path, query, user, ...words }, target, "create");
  const { namespace, name = "" } = target;
  const pod = state.store.get("/pods", namespace, name);
  if (pod === undefined) throw new ApiError(404, "NotFound", `pods "${name}" not found`);
  if (state.podExec === undefined) {
    throw badRequest(`no command in pod ${name}: nothing here runs pods`);
  }
  const run = state.podExec(pod, query);
  // This check is the last one: after any refusal kubectl tries another protocol, and shows the answer to that.
  const protocol = protocolOf(incoming);
  return { child: run(), protocol };
}

function protocolOf({ headers }: IncomingMessage): string {
  const offered = (headers["sec-websocket-protocol"] ?? "").split(/\s*,\s*/);
  const protocol = protocols.find((protocol) => offered.includes(protocol));
  if (protocol !== undefined && headers.upgrade?.toLowerCase() === "websocket") return protocol;
  throw badRequest(`exec is served over WebSocket (${protocols.join(", ")}): use kubectl 1.31`);
}

function connect(child: ChildProcess, socket: Duplex): void {
  const send = (channel: number, bytes: Uint8Array): void => {
    if (socket.writable) {
      socket.write(encodeMessage(opcodes.binary, Buffer.concat([Buffer.of(channel), bytes])));
    }
  };
  child.stdout?.on("data", (bytes: Buffer) => send(channels.stdout, bytes));
  child.stderr?.on("data", (bytes: Buffer) => send(channels.stderr, bytes));
  child.stdin?.on("error", () => undefined);
  let isOver = false;
  const end = (status: JsonObject): void => {
    if (isOver) return;
    isOver = true;
    send(channels.status, Buffer.from(formatJson({ metadata: {}, ...status })));
    socket.end(encodeMessage(opcodes.close, Buffer.of(1000 >> 8, 1000 & 0xff)));
  };
  child.on("error", (error) => end({ status: "Failure", message: error.message }));
  child.on("close", (code, signal) => end(statusOf(code ?? (signal === "SIGKILL" ? 137 : 143))));
  socket.on("close", () => child.kill("SIGKILL"));
  const reader = new WebSocketReader();
  socket.on("data", (chunk: Buffer) => {
    try {
      for (const message of reader.push(chunk)) receive(message, child, socket);
    } catch {
      socket.destroy();
    }
  });
}

function receive(
  { opcode, payload }: { readonly opcode: number; readonly payload: Buffer },
  { stdin }: ChildProcess,
  socket: Duplex,
): void {
  if (opcode === opcodes.ping) socket.write(encodeMessage(opcodes.pong, payload));
  if (opcode === opcodes.close) socket.end();
  if (opcode !== opcodes.binary) return;
  const [channel, closed] = payload;
  if (channel === channels.stdin) stdin?.write(payload.subarray(1));
  if (channel === channels.close && closed === channels.stdin) stdin?.end();
}

/** kubectl takes its own exit status from this message. */
function statusOf(exitCode: number): JsonObject {
  if (exitCode === 0) return { status: "Success" };
  return {
    status: "Failure",
    reason: "NonZeroExitCode",
    message: `command terminated with non-zero exit code: exit status ${exitCode}`,
    details: { causes: [{ reason: "ExitCode", message: String(exitCode) }] },
  };
}

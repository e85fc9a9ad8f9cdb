/** What one run of a command meets: an API server with TLS, proxies, and an issuer of tokens. They note what they see. */
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import http, { type IncomingMessage, type RequestListener } from "node:http";
import http2 from "node:http2";
import https from "node:https";
import net, { type AddressInfo, type Server, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { enterPrivateNetwork } from "../support/private-network.ts";
import { serverAddresses, type TestKeys } from "./keys.ts";

/** As it is written in a URL. */
export const proxyLogin = "ada:p%40ss%3A1";
const plainLogin = decodeURIComponent(proxyLogin);

export function idToken(exp: number): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
  return `${part({ alg: "none" })}.${part({ exp })}.made-up`;
}

export const currentToken = idToken(4_102_444_800);

export interface CommandRun {
  readonly status: unknown;
  readonly stdout: string;
  readonly stderr: string;
}

/** Proxies of the environment do not count for loopback, so the servers need other addresses. */
export function enterServersNetwork(): void {
  enterPrivateNetwork();
  for (const address of serverAddresses)
    execFileSync("ip", ["address", "add", address, "dev", "lo"]);
}

export class KubeconfigServers {
  readonly keys: TestKeys;
  readonly directory: string;
  ports = { api: 0, plain: 0, http1: 0, http: 0, https: 0, socks5: 0, issuer: 0 };
  /** The credentials of the requests, each set once. */
  readonly logins = new Set<string>();
  /** The target of each tunnel. */
  readonly tunnels: string[] = [];
  requests = 0;
  /** The issuer takes it once. */
  refreshToken = "refresh-1";
  readonly #answer: RequestListener;
  readonly #servers: Server[] = [];
  readonly #sockets: Socket[] = [];

  constructor(keys: TestKeys, parent: string, answer: RequestListener) {
    this.keys = keys;
    this.directory = mkdtempSync(join(parent, "run-"));
    this.#answer = answer;
  }

  async start(): Promise<this> {
    const { server, root } = this.keys;
    const tls = { ...server, ca: root, requestCert: true, rejectUnauthorized: false };
    const api: RequestListener = (request, response) => {
      this.requests++;
      this.logins.add(loginOf(request));
      this.#answer(request, response);
    };
    const onConnect = ({ url = "", headers }: IncomingMessage, client: Socket): void => {
      if (headers["proxy-authorization"] !== `Basic ${btoa(plainLogin)}`)
        client.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
      else this.#tunnel(client, url, "HTTP/1.1 200 OK\r\n\r\n");
    };
    this.ports = {
      api: await this.#listen(http2.createSecureServer({ ...tls, allowHTTP1: true }, api as never)),
      plain: await this.#listen(http.createServer(api)),
      http1: await this.#listen(https.createServer(tls, api)),
      http: await this.#listen(http.createServer().on("connect", onConnect)),
      https: await this.#listen(https.createServer(server).on("connect", onConnect)),
      socks5: await this.#listen(net.createServer((client) => this.#serveSocks(client))),
      issuer: await this.#listen(https.createServer(server, this.#issue)),
    };
    return this;
  }

  /** Returns the path. */
  write(name: string, content: string | Buffer): string {
    const path = join(this.directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { mode: 0o700 });
    return path;
  }

  read(name: string): string {
    return readFileSync(join(this.directory, name), "utf8");
  }

  /** The program gets none of the test's variables, among which one silences Node's warnings. */
  run([program = "", ...words]: readonly string[], more: NodeJS.ProcessEnv): Promise<CommandRun> {
    const env = { PATH: process.env["PATH"], HOME: this.directory, ...more };
    return new Promise((resolve) => {
      const options = { env, cwd: "/", timeout: 120_000, maxBuffer: 1 << 24 };
      execFile(program, words, options, (error, stdout, stderr) =>
        resolve({ status: error === null ? 0 : error.code, stdout, stderr }),
      ).stdin?.end();
    });
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(server: Server): Promise<number> {
    this.#servers.push(server);
    server.on("connection", (socket) => this.#sockets.push(socket.on("error", () => undefined)));
    await once(server.listen(0, "::"), "listening");
    return (server.address() as AddressInfo).port;
  }

  /** It takes every host for this machine, so only a proxy knows api.test. */
  #tunnel(client: Socket, target: string, reply: string | Buffer): void {
    this.tunnels.push(target.replace(/:\d+$/, ""));
    const onward = net.connect(Number(target.split(":").at(-1)), "127.0.0.1", () => {
      client.write(reply);
      onward.pipe(client).pipe(onward);
    });
    for (const socket of [client, onward]) socket.setNoDelay().on("error", () => client.destroy());
    this.#sockets.push(onward);
  }

  /** RFC 1928 and 1929. Each message waits for the answer to the one before. */
  #serveSocks(client: Socket): void {
    const onRequest = (bytes: Buffer): void => {
      const address = bytes.subarray(4, -2);
      const groups = address.toString("hex").match(/..../g)?.join(":");
      const host =
        bytes[3] === 3
          ? address.subarray(1).toString()
          : bytes[3] === 1
            ? address.join(".")
            : new URL(`http://[${groups}]`).host;
      const reply = Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0);
      this.#tunnel(client, `${host}:${bytes.readUint16BE(bytes.length - 2)}`, reply);
    };
    const onLogin = (bytes: Buffer): void => {
      const end = 2 + bytes[1]!;
      const login = `${bytes.toString("utf8", 2, end)}:${bytes.toString("utf8", end + 1)}`;
      if (login === plainLogin) client.once("data", onRequest).write(Buffer.of(1, 0));
      else client.end(Buffer.of(1, 1));
    };
    client.once("data", () => client.once("data", onLogin).write(Buffer.of(5, 2)));
  }

  readonly #issue: RequestListener = (request, response) => {
    const reply = (status: number, body: object): void =>
      void response
        .writeHead(status, { "content-type": "application/json" })
        .end(JSON.stringify(body));
    if (request.url === "/realm/.well-known/openid-configuration")
      return reply(200, { token_endpoint: `https://${request.headers.host}/token` });
    void text(request).then((body) => {
      const form = new URLSearchParams(body);
      const isKnown = request.headers.authorization === `Basic ${btoa("cli:secret")}`;
      if (!isKnown && form.get("client_id") !== "public")
        return reply(401, { error: "invalid_client" });
      if (form.get("refresh_token") !== this.refreshToken)
        return reply(400, { error: "invalid_grant" });
      this.refreshToken += "-next";
      reply(200, { access_token: "a", id_token: currentToken, refresh_token: this.refreshToken });
    });
  };
}

/** Who the request says that it is from, and the path before the API's own. */
function loginOf({ headers, socket, url = "" }: IncomingMessage): string {
  const certificate = (socket as Partial<TLSSocket>).getPeerCertificate?.();
  const impersonated = Object.entries(headers)
    .filter(([name]) => name.startsWith("impersonate-"))
    .map(([name, value]) => `${name.slice(12)}=${Buffer.from(String(value), "latin1").toString()}`)
    .toSorted();
  const prefix = url.slice(0, Math.max(0, url.search(/\/(?:api|version)/)));
  const parts = [headers.authorization, certificate?.subject?.CN, ...impersonated, prefix];
  return parts.filter(Boolean).join(" ");
}

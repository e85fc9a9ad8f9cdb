/** A client in a network behind the router. The node at the other end of the router's cable serves all Service addresses. */
import assert from "node:assert/strict";
import { eventually } from "../support/eventually.ts";
import { LineProgram, type TestNetwork } from "../support/index.ts";
import { node } from "./node-end.ts";
import type { Traffic } from "./udp-client-program.ts";

const serve = `require("net").createServer((s) => s.on("error", () => {}).end()).listen(80, "::")`;
const connect = `require("readline").createInterface(process.stdin).on("line", (host) => {
  let result = "timeout";
  const socket = require("net").connect({ host, port: 80, timeout: 500 }, () => { result = "reached"; socket.destroy(); });
  socket.on("timeout", () => socket.destroy()).on("error", ({ code }) => (result = code)).on("close", () => console.log(result));
})`;

export class FarClient {
  readonly #wire: TestNetwork;
  readonly #server: LineProgram;
  readonly #client: LineProgram;

  private constructor(wire: TestNetwork) {
    this.#wire = wire;
    this.#server = new LineProgram(wire.on("node", [...node, "-e", serve]));
    this.#client = new LineProgram(wire.on("far", [...node, "-e", connect]));
  }

  /** `wire`: the router is its host `client`. */
  static async start(wire: TestNetwork): Promise<FarClient> {
    const end = (host: string, number: number) => {
      return {
        host,
        name: "lan0",
        addresses: [`198.51.100.${number}/24`, `fd00:100::${number}/64`],
      };
    };
    await wire.add({
      hosts: {
        node: { routes: ["local 203.0.113.0/24 dev lo", "local 2001:db8:1::/64 dev lo"] },
        client: { sysctls: { "ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1 } },
        far: { routes: ["default via 198.51.100.1", "default via fd00:100::1"] },
      },
      links: [[end("client", 1), end("far", 2)]],
    });
    return new FarClient(wire);
  }

  /** Waits until a connection to the address succeeds. `via`: the node's gateway to the client. */
  async reaches(
    address: string,
    via = address.includes(":") ? "fd00:99::1" : "10.99.0.1",
  ): Promise<void> {
    // The node loses this route whenever its link goes down.
    const network = address.includes(":") ? "fd00:100::/64" : "198.51.100.0/24";
    this.#wire.ip("node", `route replace ${network} via ${via} dev eth0`);
    await eventually(async () => {
      const from = this.#client.lines.length;
      this.#client.write(address);
      assert.equal(await this.#client.line(() => true, from), "reached");
    });
  }

  /** Sends a datagram to the address every 10 ms during the action, and fails if one gets no answer. */
  async losesNothing(address: string, action: () => Promise<unknown>): Promise<void> {
    await this.reaches(address);
    const program = (name: string) => [
      ...node,
      `${import.meta.dirname}/udp-${name}-program.ts`,
      address,
      "node",
    ];
    const server = new LineProgram(this.#wire.on("node", program("server")));
    await server.line((line) => line === "ready");
    const client = new LineProgram(this.#wire.on("far", program("client")));
    const traffic = (): Traffic => JSON.parse(client.lines.at(-1) ?? "{}");
    try {
      await eventually(traffic, ({ settled }) => settled > 0);
      await action();
      const { sent } = traffic();
      const last = await eventually(traffic, ({ settled }) => settled > sent + 100);
      assert.equal(last.lastLost, 0, JSON.stringify(last));
    } finally {
      await Promise.all([client.stop("SIGKILL"), server.stop("SIGKILL")]);
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#client.stop("SIGKILL"), this.#server.stop("SIGKILL")]);
  }
}

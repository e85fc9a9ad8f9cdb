/** The hosts `node` and `client`, connected by a cable, for tests and benchmarks with real frames. */
import { TestNetwork } from "./test-network.ts";
import { whoHas } from "./who-has.ts";

/** Both have an `eth0`. The client has 10.99.0.1/24 and fd00:99::1/64, the node only a link-local address. */
export class CabledHosts extends TestNetwork {
  static create(): Promise<CabledHosts> {
    return new CabledHosts().plug();
  }

  plug(): Promise<this> {
    const client = { host: "client", name: "eth0", addresses: ["10.99.0.1/24", "fd00:99::1/64"] };
    return this.add({ links: [[{ host: "node", name: "eth0" }, client]] });
  }

  /** Removes the cable with the interfaces of both ends. */
  unplug(): void {
    this.ip("node", "link del eth0");
  }

  /** Those of the addresses for which the client gets an answer. It asks for all at once, as silence takes some 2 s. */
  async answered(addresses: readonly string[]): Promise<string[]> {
    const answers = await whoHas(this.on("client"), addresses, "first");
    return addresses.filter((_, index) => answers[index]!.length > 0);
  }
}

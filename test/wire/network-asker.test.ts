/** How a speaker that hears no other one finds out whether it is on a network. The test plays the neighbours. */
import assert from "node:assert/strict";
import { afterEach, before, beforeEach, describe, it, mock } from "node:test";
import { ownHost } from "../../sandbox/lab/network-plan.ts";
import { PacketSocket, watchNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { silentLogger } from "../../src/platform/process/index.ts";
import {
  ethertypeArp,
  hasCarrier,
  type NetworkInterface,
  planInterfaces,
} from "../../src/protocols/layer2/index.ts";
import { NetworkAsker } from "../../src/speaker/ring/network-asker.ts";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";
import { PrivateWire, stayOnOneProcessor } from "../support/private-wire.ts";

const machine = (last: number) => ({ ip: `10.99.0.${last}`, mac: `02:00:00:00:00:0${last}` });
const [gateway, node, apiServer, stranger] = [machine(1), machine(2), machine(3), machine(4)];
const marker = machine(9);
type Machine = typeof node;

const hex = ({ mac, ip }: Machine): string =>
  mac.replaceAll(":", "") + Buffer.from(ip.split(".").map(Number)).toString("hex");
const arp = (destination: string, operation: number, from: Machine, to: Machine): string =>
  `${destination}${from.mac}0806000108000604000${operation}${hex(from)}${hex(to)}`.replaceAll(
    ":",
    "",
  );
const replyOf = (from: Machine): string => arp(node.mac, 2, from, node);
const requestOf = (from: Machine): string => arp("ff:ff:ff:ff:ff:ff", 1, from, marker);
const targetOf = (frame: string): string => Buffer.from(frame, "hex").subarray(38, 42).join(".");

const options = { skip: whyNoNamespaces("taskset"), timeout: 120_000 };

describe("a speaker that hears no other one", options, () => {
  let wire: PrivateWire;
  let asker: NetworkAsker;
  let members: Map<string, string>;
  let answers: number;
  let interfaces: readonly NetworkInterface[];
  let watch: { close(): void };
  const near = () => interfaces.find(({ name }) => name === "na0");

  before(() => {
    enterPrivateNetwork();
    stayOnOneProcessor();
  });
  beforeEach(async () => {
    wire = await PrivateWire.lay("na0", node.mac);
    wire.network.ip(
      ownHost,
      `address add ${node.ip}/24 dev na0`,
      `route add default via ${gateway.ip}`,
    );
    [members, answers, interfaces] = [new Map(), 0, []];
    watch = watchNetworkInterfaces({
      onChange: (all) => (interfaces = all),
      onFallback: assert.fail,
    });
    await eventually(() => assert.deepEqual(near()?.addresses, [node.ip]));
    mock.timers.enable({ apis: ["setTimeout"] });
  });
  afterEach(() => {
    asker?.close();
    watch.close();
    mock.timers.reset();
    wire.cut();
  });

  const showInterfaces = (): void => asker.setInterfaces(planInterfaces(interfaces));

  function start(apiHost = apiServer.ip): void {
    asker = new NetworkAsker({
      logger: silentLogger,
      apiHost,
      memberMacs: () => members,
      onAnswer: () => answers++,
    });
    showInterfaces();
  }

  /** The addresses that the node has asked for since the last call. */
  async function asked(): Promise<string[]> {
    asker.introduceTo(marker.ip);
    return (await wire.until((frame) => targetOf(frame) === marker.ip)).map(targetOf);
  }

  /** Resolves when the node's sockets have read the frame: they get it in the same turn as one more socket. */
  function deliver(frame: string): Promise<void> {
    return new Promise((resolve) => {
      const witness = new PacketSocket({
        interfaceIndex: wire.near.index,
        etherType: ethertypeArp,
        filter: [[0x06, 0, 0, 0xffff]],
        onFrame: () =>
          setImmediate(() => {
            witness.close();
            resolve();
          }),
        onFailure: assert.fail,
      });
      wire.send(frame);
    });
  }

  /** Asks, and lets an answer come that needs no frame. */
  function ask(): void {
    asker.ask();
    mock.timers.tick(1);
  }

  it("L2-234: asks the gateway and the API server once for each new subnet", async () => {
    start();
    assert.deepEqual(await asked(), [gateway.ip, apiServer.ip]);
    showInterfaces();
    assert.deepEqual(await asked(), []);
  });

  it("L2-234: does not ask for an API server in another subnet", async () => {
    start("10.96.0.1");
    assert.deepEqual(await asked(), [gateway.ip]);
  });

  it("L2-234: takes the carrier as enough if no neighbour ever answered", () => {
    start();
    ask();
    assert.equal(answers, 1);
  });

  it("L2-234: does the same if only a speaker's node answered, whose silence may be its death", async () => {
    members.set(apiServer.mac, "control-plane");
    start();
    await deliver(replyOf(apiServer));
    ask();
    assert.equal(answers, 1);
  });

  it("L2-234: waits for a gateway that has answered before", async () => {
    start();
    await deliver(replyOf(gateway));
    await asked();
    ask();
    assert.deepEqual([await asked(), answers], [[gateway.ip, apiServer.ip], 0]);
    await deliver(replyOf(gateway));
    assert.equal(answers, 1);
  });

  it("L2-234: takes the first frame of a machine outside the ring as the answer, and none of a member", async () => {
    members.set(apiServer.mac, "control-plane");
    start();
    await deliver(replyOf(gateway));
    ask();
    await deliver(requestOf(apiServer));
    assert.equal(answers, 0);
    await deliver(requestOf(stranger));
    await deliver(requestOf(stranger));
    assert.equal(answers, 1);
  });

  it("L2-234: stops listening two seconds after its last request", async () => {
    start();
    await deliver(replyOf(gateway));
    ask();
    mock.timers.tick(2000);
    await deliver(replyOf(gateway));
    assert.equal(answers, 0);
  });

  it("L2-234: is on no network without a carrier", async () => {
    wire.network.ip(ownHost, `link set ${wire.far.name} down`);
    await eventually(() => assert.ok(!hasCarrier(near()!)));
    start();
    ask();
    assert.equal(answers, 0);
  });
});

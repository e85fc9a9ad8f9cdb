/** Speakers that crash, pause or restart, and links that fail, as a client on the LAN sees them. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, describe, it } from "node:test";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, LanProbe } from "../support/index.ts";
import { whyNoNamespaces } from "../support/network-namespaces.ts";
import { lanObstacle } from "./lan.ts";
import { LanSpeakers } from "./lan-speakers.ts";

const nodes = ["node1", "node2", "node3"];
const skip = lanObstacle() ?? whyNoNamespaces("nft") ?? false;
if (skip === false) enterPrivateNetwork();
const [ipv4, ipv6] = ["192.168.1.240", "fd00:1::f0"];
const addresses = [ipv4, ipv6, ...[1, 2, 3, 4, 5, 6].map((last) => `192.168.1.24${last}`)];

describe("a node whose speaker or link fails", { skip, timeout: 240_000 }, () => {
  let speakers: LanSpeakers;
  let probe: LanProbe;

  before(async () => {
    const lan = { nodes, others: ["client"], prefix: "as", addresses };
    speakers = await LanSpeakers.prepare({ ...lan, server: "embedded" });
    probe = new LanProbe(speakers.lan.on("client"));
    for (const node of nodes) await speakers.startSpeaker(node);
    await speakers.settled();
    // A speaker may have the right addresses before it knows all members, and announces them again for each that joins.
    await eventually(
      () => nodes.filter(hasPassedWithAll),
      ({ length }) => length === nodes.length,
    );
  });
  after(async () => {
    probe?.stop();
    await speakers?.remove();
  });

  const othersThan = (node: string) => nodes.filter((one) => one !== node);
  const logOf = (node: string) => speakers.running.get(node)?.log() ?? "";

  /** Whether the speaker knows all members, and has announced its addresses since the last one joined. */
  function hasPassedWithAll(node: string): boolean {
    const parts = logOf(node).split('"NodeJoin"');
    const own = addresses.filter((address) => speakers.ownerOf(address) === node);
    const announced = parts.at(-1)!.split("serviceAnnounced").length - 1;
    return parts.length > nodes.length && announced >= own.length;
  }

  /** Returns a function that counts the lines with this text that the nodes log from now on. */
  function counter(among: readonly string[], text: string): () => number {
    const count = () => among.reduce((sum, node) => sum + logOf(node).split(text).length, 0);
    const before = count();
    return () => count() - before;
  }

  /** The owner's speaker is away from `stop` until `resume`. Other speakers answer for it, and take nothing over. */
  async function staysWhile(
    ip: string,
    stop: (node: string) => unknown,
    resume: (node: string) => unknown,
  ): Promise<void> {
    const owner = speakers.ownerOf(ip)!;
    const others = othersThan(owner);
    const announced = counter(others, "serviceAnnounced");
    const proxies = counter(others, "answering ARP and NDP for");
    const returns = counter(others, '"NodeJoin"');
    await stop(owner);
    await eventually(proxies, (count) => count > 0);
    assert.deepEqual(await speakers.lan.whoHas("client", ip), [speakers.lan.mac(owner)]);
    await resume(owner);
    await eventually(returns, (count) => count >= 2);
    await speakers.settled();
    assert.equal(announced(), 0);
    // The next case counts these lines too.
    const idle = counter(others, "not answering for the addresses");
    await eventually(idle, (count) => count > 0);
  }

  const start = (node: string) => speakers.startSpeaker(node);

  it("L2-230, L2-231: keeps its addresses after a crash, and another speaker answers ARP with its MAC address", () =>
    staysWhile(ipv4, (node) => speakers.stopSpeaker(node, "SIGKILL"), start));

  it("L2-231, L2-232: keeps them during a roll-out, and another speaker answers NDP", () =>
    staysWhile(ipv6, (node) => speakers.stopSpeaker(node, "SIGTERM"), start));

  it("L2-230: keeps them while its speaker is paused", () => {
    const signal = (name: string) => (node: string) =>
      process.kill(speakers.running.get(node)!.pid, name);
    return staysWhile(ipv4, signal("SIGSTOP"), signal("SIGCONT"));
  });

  it("L2-230: loses them if it falls silent while its speaker is absent", async () => {
    const owner = speakers.ownerOf(ipv4)!;
    const port = `p${nodes.indexOf(owner)}`;
    const waiting = counter(othersThan(owner), "keeps its addresses for up to 2m0s");
    await speakers.stopSpeaker(owner, "SIGKILL");
    await eventually(waiting, (count) => count === 2);
    speakers.lan.ip("switch", `link set ${port} down`);
    await speakers.settled(othersThan(owner));
    speakers.lan.ip("switch", `link set ${port} up`);
    await eventually(() => speakers.lan.hasIpv6(), Boolean);
    await speakers.startSpeaker(owner);
    await speakers.settled();
  });

  it("ML-183: loses them if it sends and cannot receive, and gets its clients back afterwards", async () => {
    const owner = speakers.ownerOf(ipv4)!;
    const [program, ...words] = [...speakers.lan.on(owner), "nft"];
    const nft = (text: string) => execFileSync(program, [...words, text]);
    nft("add table netdev deaf");
    nft(
      "add chain netdev deaf in { type filter hook ingress device eth0 priority 0; policy drop; }",
    );
    const next = speakers.ownerOf(ipv4, othersThan(owner))!;
    await eventually(
      () => [...speakers.announced()],
      (pairs) => pairs.some(([service, node]) => service === "default/s1" && node === next),
    );
    probe.watch(ipv4, 100);
    await probe.firstHeard(({ mac }) => mac === speakers.lan.mac(next), 30_000);
    nft("delete table netdev deaf");
    const mac = speakers.lan.mac(owner);
    const heard = await probe.firstHeard(
      (one) => one.mac === mac && one.by === "gratuitous",
      30_000,
    );
    assert.ok(heard, "the owner announces again");
    probe.rest();
    await speakers.settled();
  });

  it("ML-181, L2-234: takes nothing over without its cable, and disturbs nobody when that is back", async () => {
    const [owner, cut] = [speakers.ownerOf(ipv4)!, othersThan(speakers.ownerOf(ipv4)!)[0]!];
    const port = `p${nodes.indexOf(cut)}`;
    const deaths = counter([cut], '"NodeLeave"');
    const returns = counter([cut], '"NodeJoin"');
    const deathsElsewhere = counter(othersThan(cut), '"NodeLeave"');
    const mac = speakers.lan.mac(owner);
    await eventually(
      () => speakers.lan.whoHas("client", ipv4),
      (macs) => macs.join() === mac,
    );
    probe.watch(ipv4, 20);
    speakers.lan.ip("switch", `link set ${port} down`);
    await eventually(deaths, (count) => count === 2);
    speakers.lan.ip("switch", `link set ${port} up`);
    await eventually(returns, (count) => count >= 2);
    assert.deepEqual(await speakers.lan.whoHas("client", ipv4), [mac]);
    assert.equal(await probe.firstHeard((one) => one.mac !== mac, 0), undefined);
    probe.rest();
    assert.equal(deathsElsewhere(), 2, "each of the others has lost the cut one only");
  });
});

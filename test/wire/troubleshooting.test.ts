/** The problems in docs/troubleshooting.md, each with its symptoms. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { echoRequest, isEchoReply } from "../support/echo-frames.ts";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, LineProgram } from "../support/index.ts";
import { lanObstacle } from "../kube/lan.ts";
import { nodeCommand, WatchedLan } from "./watched-lan.ts";

const pathOf = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
/** n1 is the first in the order for both addresses, and p0 is its port on the switch. */
const owner = "n1";
const other = "n2";
const families = [
  { family: "IPv4", service: "four", vip: "192.168.1.240", port: "ipv4", length: 32 },
  { family: "IPv6", service: "six", vip: "fd00:1::242", port: "ndp", length: 128 },
] as const;

/** Rules of a switch for packets from or to the owner's port. */
const filters = {
  /** Spoofing protection: the port may only answer for the configured addresses. */
  protected: [
    'iifname "p0" arp saddr ip != 192.168.1.10 drop',
    'iifname "p0" icmpv6 type nd-neighbor-advert @th,64,128 0xfd000001000000000000000000000242 drop',
  ],
  /** The behaviour of Wi-Fi access points. */
  withoutBroadcasts: ['oifname "p0" ether daddr ff:ff:ff:ff:ff:ff drop'],
  withoutMulticasts: ['oifname "p0" ether daddr & ff:ff:00:00:00:00 == 33:33:00:00:00:00 drop'],
};

const skip = lanObstacle() ?? false;
if (skip === false) enterPrivateNetwork();

describe("an address that clients do not reach", { skip, timeout: 600_000 }, () => {
  let world: WatchedLan;
  const programs: LineProgram[] = [];
  const mac = (host: string): string => world.lan.mac(host);

  before(async () => {
    world = await WatchedLan.start({
      prefix: "ts",
      nodes: [owner, other],
      others: ["client", "deaf", "foreign"],
      services: Object.fromEntries(families.map(({ service, vip }) => [service, vip])),
      hasRing: true,
      // Speakers that lose each other behind a closed port announce side by side only after this time.
      flags: ["--restart-grace=1s"],
    });
  });
  after(() => world?.remove());
  afterEach(async () => {
    for (const running of programs.splice(0)) await running.stop();
    for (const host of ["switch", owner, "deaf"]) world.on(host, "nft", "flush", "ruleset");
  });

  function start(host: string, ...command: string[]): LineProgram {
    const started = new LineProgram([...world.lan.on(host), ...nodeCommand, ...command]);
    programs.push(started);
    return started;
  }

  function setExcluded(value: "" | null): Promise<unknown> {
    const labels = { "node.kubernetes.io/exclude-from-external-load-balancers": value };
    return world.cluster.request("PATCH", `/api/v1/nodes/${owner}`, { metadata: { labels } });
  }

  /** From now on the switch drops packets by these rules. */
  function filterPort(rules: readonly string[]): void {
    const chain = "add chain bridge port forward { type filter hook forward priority 0; }";
    const all = rules.map((rule) => `add rule bridge port forward ${rule}`);
    world.on("switch", "nft", ["add table bridge port", chain, ...all].join("; "));
  }

  /** Waits until only these answer the client. After a handover the former owner answers for a moment. */
  async function answeredBy(vip: string, ...hosts: string[]): Promise<void> {
    const wanted = hosts.map(mac).sort().join();
    await eventually(
      () => world.lan.whoHas("client", vip),
      (found) => found.sort().join() === wanted,
    );
  }

  /** The entry in the client's neighbour table. */
  const neighbour = (host: string, ip: string): string =>
    world.ip(host, `neigh show ${ip} dev eth0`).trim();
  /** Makes a kernel send a request. */
  const touch = (host: string, ip: string): string =>
    world.on(host, "bash", "-c", `echo > /dev/udp/${ip}/9 || true`);

  /** A second request is for the node's own address. If there is no answer before that one, there is none. */
  async function isEchoed(vip: string, port: string): Promise<boolean> {
    const isIpv4 = port === "ipv4";
    const own = parseAddress(isIpv4 ? world.lan.address(owner) : "fd00:1::1")!;
    const from = parseAddress(isIpv4 ? world.lan.address("client") : "fd00:1::3")!;
    // The node must know the client's MAC address. Otherwise it asks for that first.
    touch(owner, isIpv4 ? world.lan.address("client") : "fd00:1::3");
    const frames = start("client", pathOf("test/support/frame-port-program.ts"), port);
    await frames.line((line) => line === "ready");
    const ends = { from: { mac: mac("client"), ip: from } };
    const answer = (ip: typeof own) => (line: string) => isEchoReply(line.slice(4), ip);
    for (const ip of [parseAddress(vip)!, own]) {
      frames.write(echoRequest({ ...ends, to: { mac: mac(owner), ip } }));
    }
    await frames.line(answer(own));
    return frames.lines.some(answer(parseAddress(vip)!));
  }

  for (const { family, service, vip, port, length } of families) {
    describe(family, () => {
      it("L2-181: is answered by layer 2 and not by ping, as no machine has it, but for IPVS, which gives it to each", async () => {
        await answeredBy(vip, owner);
        assert.equal(await isEchoed(vip, port), false);
        world.ip(owner, "link add kube-ipvs0 type bridge");
        world.ip(owner, "link set kube-ipvs0 arp off up");
        world.ip(owner, `addr add ${vip}/${length} dev kube-ipvs0`);
        assert.equal(await isEchoed(vip, port), true);
        world.ip(owner, "link del kube-ipvs0");
      });

      it("L2-182 L2-184: a port that lets no answers of others through is seen, though the node itself reaches the address", async () => {
        // Replaces kube-proxy, which handles packets from processes on the node to the address.
        const [nft, own] =
          family === "IPv4" ? ["ip", world.lan.address(owner)] : ["ip6", "[fd00:1::1]"];
        const to = `${nft} daddr ${vip} tcp dport 80 dnat to ${own}:8080`;
        const chain = `add chain ${nft} proxy out { type nat hook output priority -100; }`;
        const rules = [`add table ${nft} proxy`, chain, `add rule ${nft} proxy out ${to}`];
        world.on(owner, "nft", rules.join("; "));
        const code =
          'require("http").createServer((q, r) => r.end("hello")).listen(8080, () => console.log("up"))';
        await start(owner, "-e", code).line((line) => line === "up");
        filterPort(filters.protected);

        const url = `http://${family === "IPv4" ? vip : `[${vip}]`}/`;
        const get = `fetch("${url}").then((r) => r.text()).then(console.log)`;
        assert.equal(world.on(owner, ...nodeCommand, "-e", get).trim(), "hello");
        const asked = [vip, world.lan.address(owner)];
        assert.deepEqual(await world.lan.whoHasEach("client", asked), [[], [mac(owner)]]);
        const seen = await world.condition(service, "Seen", "NobodyAnswers");
        assert.deepEqual(
          [seen.status, seen.message],
          [
            "False",
            `nobody answers for ${vip}, though node "${owner}" answers for its own address`,
          ],
        );
        const reported = await world.event(service, "AddressNotSeen", vip);
        assert.match(reported.message, /look at the speaker of the node and the switch ports/);
        world.on("switch", "nft", "flush", "ruleset");
        await world.condition(service, "Seen", "OwnerAnswers");
      });

      it("L2-183: a network that lets no broadcasts or multicasts through to the owner is seen", async () => {
        filterPort(family === "IPv4" ? filters.withoutBroadcasts : filters.withoutMulticasts);
        // With ARP, the request for the node's own address is a broadcast too.
        const [status, reason] =
          family === "IPv4" ? ["Unknown", "OwnerSilent"] : ["False", "NobodyAnswers"];
        const seen = await world.condition(service, "Seen", reason);
        assert.equal(seen.status, status);
        assert.deepEqual(await world.lan.whoHas("client", vip), []);
        world.on("switch", "nft", "flush", "ruleset");
        await world.condition(service, "Seen", "OwnerAnswers");
      });

      it("L2-185: two announcers are two MAC addresses for the client, and named by the condition and an event", async () => {
        const second = start("foreign", pathOf("test/support/announcer-program.ts"), "packet");
        const protocol = family === "IPv4" ? "ARP" : "NDP";
        await second.line(
          (line) => line.includes(`created ${protocol} responder`) && line.includes('"eth0"'),
        );
        second.write(`announce ${vip}`);
        const two = await world.condition(service, "Seen", "TwoAnswer");
        await answeredBy(vip, owner, "foreign");
        assert.equal(
          two.message,
          `${mac(owner)} of node "${owner}" answers for ${vip}, and so does ${mac("foreign")}`,
        );
        const conflict = await world.condition(service, "Conflict", "AnotherMachine");
        assert.match(conflict.message, new RegExp(mac("foreign")));
        const reported = await world.event(service, "AddressConflict", mac("foreign"));
        assert.match(reported.message, /take this one out of the pool/);
        await second.stop();
        await world.condition(service, "Seen", "OwnerAnswers");
      });

      it("L2-177: a client that ignores gratuitous frames keeps the old MAC address until its entry expires", async () => {
        const rules =
          family === "IPv4"
            ? [
                "add table arp f",
                "add chain arp f in { type filter hook input priority 0; }",
                `add rule arp f in arp saddr ip ${vip} arp daddr ip ${vip} counter drop`,
              ]
            : [
                "add table ip6 f",
                "add chain ip6 f in { type filter hook input priority 0; }",
                "add rule ip6 f in ip6 daddr ff02::1 icmpv6 type nd-neighbor-advert counter drop",
              ];
        world.on("deaf", "nft", rules.join("; "));
        for (const host of ["client", "deaf"]) {
          touch(host, vip);
          await eventually(
            () => neighbour(host, vip),
            (entry) => entry.includes(mac(owner)),
          );
        }
        await setExcluded("");
        await eventually(
          () => neighbour("client", vip),
          (entry) => entry.includes(mac(other)),
        );
        await eventually(
          () => world.on("deaf", "nft", "list", "ruleset"),
          (found) => /counter packets [1-9]/.test(found),
        );
        assert.match(neighbour("deaf", vip), new RegExp(mac(owner)));
        world.ip("deaf", `neigh del ${vip} dev eth0`);
        touch("deaf", vip);
        await eventually(
          () => neighbour("deaf", vip),
          (entry) => entry.includes(mac(other)),
        );
        await setExcluded(null);
        await answeredBy(vip, owner);
        await world.condition(service, "Seen", "OwnerAnswers");
      });
    });
  }

  it("L2-185: a proxy ARP, which is named, and a kernel with kube-ipvs0 are second MAC addresses too", async () => {
    const vip = "192.168.1.240";
    const causes: [mend: string, begin: () => void, end: () => void][] = [
      [
        "it answers for 192.168.1.241, 192.168.1.242, 192.168.1.250, 192.168.1.249 too, which nobody has here: turn proxy ARP off",
        () => {
          world.sysctl("foreign", "ipv4/conf/eth0/proxy_arp", "1");
          world.sysctl("foreign", "ipv4/conf/eth0/forwarding", "1");
          world.ip("foreign", "link add cni0 type bridge");
          world.ip("foreign", "link set cni0 up");
          world.ip("foreign", "route add 192.168.1.240/28 dev cni0");
        },
        () => world.ip("foreign", "link del cni0"),
      ],
      [
        "give that machine another address",
        () => {
          world.sysctl("foreign", "ipv4/conf/all/arp_ignore", "0");
          world.ip("foreign", "link add kube-ipvs0 type bridge");
          world.ip("foreign", "link set kube-ipvs0 arp off");
          world.ip("foreign", `addr add ${vip}/32 dev kube-ipvs0`);
        },
        () => world.sysctl("foreign", "ipv4/conf/all/arp_ignore", "1"),
      ],
    ];
    for (const [mend, begin, end] of causes) {
      begin();
      await world.condition("four", "Seen", "TwoAnswer");
      await world.event("four", "AddressConflict", mend);
      await answeredBy(vip, owner, "foreign");
      end();
      await world.condition("four", "Seen", "OwnerAnswers");
      await answeredBy(vip, owner);
    }
  });

  it("two interfaces of the owner in one network", async () => {
    world.ip(owner, "link add wlan0 link eth0 type macvlan mode bridge");
    world.ip(owner, "addr add 192.168.1.77/24 dev wlan0");
    world.ip(owner, "link set wlan0 up");
    const { message } = await world.event("four", "AddressConflict", "spec.interfaces");
    assert.match(message, /^eth0 \(.*\) and wlan0 \(.*\) of node "n1" are in one network/);
    world.ip(owner, "link del wlan0");
  });

  it("the port of gossip is closed, so that each speaker announces", async () => {
    const table = "table inet closed { chain in { type filter hook input priority 0; ";
    const rule = `${table} meta l4proto { tcp, udp } th dport 7946 drop; }; }`;
    for (const node of [owner, other]) world.on(node, "nft", rule);
    const { message } = await world.event("four", "AddressConflict", "port 7946");
    assert.match(
      message,
      /of node "n\d" .*the speakers do not hear each other \(not heard: 192\.168\.1\.1\d\)/,
    );
    for (const node of [owner, other]) world.on(node, "nft", "delete table inet closed");
    await world.condition("four", "Seen", "OwnerAnswers");
  });

  it("L2-194 L2-198: switched back, strictARP leaves its sysctls, and our warning goes by these", async () => {
    const speaker = world.speakers.get(owner)!;
    const arpIgnore = () => world.on(owner, "cat", "/proc/sys/net/ipv4/conf/all/arp_ignore").trim();
    const warnings = () => speaker.lines.filter((line) => line.includes("ipvs.strictARP: true"));
    const runProxy = async (strictARP: boolean): Promise<void> => {
      const file = join(world.folder, "proxy.yaml");
      const clientConnection = { kubeconfig: join(world.folder, owner) };
      writeFileSync(file, JSON.stringify({ mode: "ipvs", ipvs: { strictARP }, clientConnection }));
      const proxy = start(
        owner,
        pathOf("sandbox/cluster/service-proxy-main.ts"),
        `--config=${file}`,
      );
      await proxy.line((line) => line.includes('"op":"sync"') || line.includes('op":"sync'));
      await proxy.stop();
    };
    /** Waits until the speaker has read the current interfaces. */
    const looked = async (name: string): Promise<void> => {
      world.ip(owner, `link add ${name} type bridge`);
      world.ip(owner, `link set ${name} up`);
      await speaker.line((line) => line.includes("created ARP responder") && line.includes(name));
    };
    world.sysctl(owner, "ipv4/conf/all/arp_ignore", "1");
    await runProxy(true);
    await runProxy(false);
    assert.equal(arpIgnore(), "1");
    await looked("look1");
    assert.deepEqual(warnings(), []);
    world.sysctl(owner, "ipv4/conf/all/arp_ignore", "0");
    await looked("look2");
    await speaker.line(() => warnings().length === 1);
    assert.match(warnings()[0] ?? "", /kube-ipvs0 exists and arp_ignore is 0 on .*eth0/);
  });
});

/** The program of the static pod on a real LAN, and with FRR. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { routerPlan } from "../../sandbox/lab/topology.ts";
import { names, startNodes } from "../support/control-plane-lan.ts";
import { startLanRouter } from "../support/lan-router.ts";
import { whoHas, whyNot } from "../support/index.ts";
import { whyNoRouter } from "../support/routers/index.ts";

/** Asks over one connection that it keeps, and over new ones. Prints who has answered each, or the error. */
const client = `const agent = new https.Agent({ keepAlive: true, maxSockets: 1 });
  const ask = (how, agent) => https.get({ host: process.argv[1], port: 6443, agent, rejectUnauthorized: false }, (reply) =>
    reply.on("data", (name) => { console.log(how, String(name)); setTimeout(ask, 30, how, agent); })).on("error", ({ code }) => console.log("failed", how, code));
  ask("kept", agent); ask("new", false)`;

const without = (name: string): string[] => names.filter((other) => other !== name);

describe(
  "the address of the control plane",
  { skip: whyNot("root", "namespaces", "curl", "nft"), timeout: 300_000, concurrency: 3 },
  () => {
    for (const addresses of [["192.168.1.200", "fd00:1::200"], ["fd00:1::200"]]) {
      it(`CP-10, CP-12, CP-14: ${addresses.join()} has one owner through a partition and a dead API server`, async (context) => {
        const { lab, servers, startPod, settled, connect, ownsAlone } = await startNodes(
          context,
          addresses,
        );
        for (const name of names) startPod(name);
        const first = await settled();
        // A flush would go on until the address stays away, and the pod adds it again at once.
        const prefix = `${addresses[0]}/${addresses[0]!.includes(":") ? 128 : 32}`;
        await lab.run(first, [
          "ip",
          "address",
          "delete",
          prefix,
          "dev",
          prefix.includes(":") ? "lo" : "eth0",
        ]);
        assert.equal(await settled(), first);
        await connect(first, false);
        const second = await settled(without(first));
        await ownsAlone(first);
        await connect(first, true);
        assert.equal(await settled(), second);
        await servers.get(second)!.stop("SIGKILL");
        assert.notEqual(await settled(), second);
      });
    }

    it("CP-13, CP-14, CP-22: no request fails through two moves, a restart of the pod moves nothing, and the node's addresses stay first", async (context) => {
      const addresses = ["192.168.1.200", "fd00:1::200"];
      const { lab, startPod, startOn, settled, reports, until } = await startNodes(
        context,
        addresses,
      );
      // As kube-proxy's strictARP, with which the kernel answers no ARP for an address on lo.
      for (const name of names)
        await lab.run(name, ["sysctl", "-w", "net.ipv4.conf.all.arp_ignore=1"]);
      const pods = new Map(names.map((name) => [name, startPod(name)]));
      const first = await settled();
      const macOf = (name: string) => lab.topology.nodes.find((node) => node.name === name)!.mac;
      const answering = () => whoHas(lab.commandLine("client", []), addresses);
      const clients = addresses.map((address) =>
        startOn("client", process.execPath, "-e", client, address),
      );
      const served = async (line: string) => {
        const ends = (text: string) => text === line || text.startsWith("failed");
        for (const each of clients)
          assert.equal(
            each.lines.find((text) => text.startsWith("failed")) ??
              (await each.line(ends, each.lines.length)),
            line,
          );
      };
      await served(`kept ${first}`);
      const move = async (from: string, to: string) => {
        const url = `127.0.0.1:17474/move?to=${to}`;
        const { owner, keepsConnections } = JSON.parse(
          await lab.run(from, ["curl", "-sS", "-XPOST", url]),
        );
        assert.deepEqual([owner, keepsConnections], [to, true]);
        await served(`new ${to}`);
        await served(`kept ${first}`);
      };
      const [second, third] = without(first) as [string, string];
      await lab.run(first, ["sysctl", "-w", "net.ipv4.conf.all.arp_ignore=0"]);
      // Its own pod cannot notice this.
      const firewall = (match: string) =>
        lab.run(third, [
          "nft",
          `flush ruleset; table ip wall { chain in { type filter hook input priority 0; iif eth0 ${match} drop; }; }`,
        ]);
      await firewall("tcp dport 6443");
      assert.match(
        await lab.run(first, ["curl", "-sS", "-XPOST", `127.0.0.1:17474/move?to=${third}`]),
        /cannot serve clients/,
      );
      await firewall("tcp dport 1");
      await move(first, second);
      await move(second, third);
      assert.deepEqual(await answering(), [[macOf(third)], [macOf(third)]]);
      for (const each of clients) await each.stop();
      assert.deepEqual(
        clients.flatMap(({ lines }) => lines.filter((line) => line.startsWith("failed"))),
        [],
      );
      assert.equal(await settled(), third);
      await pods.get(third)!.stop();
      await reports(second, /owner-without-pod/);
      assert.deepEqual(await answering(), [[macOf(third)], [macOf(third)]]);
      startPod(third);
      assert.equal(await settled(), third);
      const own = `${lab.topology.nodes.find(({ name }) => name === third)!.address}/24`;
      await lab.run(third, [
        "sh",
        "-c",
        `printf 'address del ${own} dev eth0\\naddress add ${own} dev eth0\\n' | ip -batch -`,
      ]);
      await until(async () => {
        const listed = await lab.run(third, [
          "ip",
          "-o",
          "address",
          "show",
          "eth0",
          "scope",
          "global",
        ]);
        assert.deepEqual(listed.match(/[\d.]+\/(24|32)|::200/g), [own, "192.168.1.200/32"]);
      });
    });

    it("CP-20, CP-21: a changed key keeps the ring whole, and a pod with another key gets the address from a dead server", async (context) => {
      const { startPod, settled, servers, reports, directory, ownsAlone, lab, until } =
        await startNodes(context, ["192.168.1.200"]);
      const keyOf = (name: string, secret: string) => {
        writeFileSync(join(directory, name), secret.repeat(16));
        return `--key-file=${join(directory, name)}`;
      };
      const pods = new Map(["n1", "n2"].map((name) => [name, startPod(name, keyOf(name, "a"))]));
      const owner = await settled(["n1", "n2"]);
      for (const [name, pod] of pods) {
        keyOf(name, "b");
        await pod.line((line) => line.includes("the key has changed"));
      }
      const third = startPod("n3", keyOf("n3", "b"));
      assert.equal(await settled(), owner);
      await third.stop();
      startPod("n3", keyOf("n3", "c"));
      await reports(owner, /other-key/);
      for (const name of pods.keys()) await servers.get(name)!.stop("SIGKILL");
      await ownsAlone("n3");
      await until(async () =>
        assert.equal(
          await lab.run("client", ["curl", "-sSk", "-m1", "https://192.168.1.200:6443/"]),
          "n3",
        ),
      );
    });

    it("CP-13: it stays with another program, and with a node whose pod is killed", async (context) => {
      const { lab, startPod, settled, reports } = await startNodes(context, ["192.168.1.200"]);
      await lab.run("n3", "ip address add 192.168.1.200/32 dev eth0 preferred_lft 0".split(" "));
      const pods = new Map(names.map((name) => [name, startPod(name)]));
      await reports("n3", /is an address of eth0 already/);
      await reports("n1", /outside of the ring has the address/);
      await lab.run("n3", ["ip", "address", "delete", "192.168.1.200/32", "dev", "eth0"]);
      const owner = await settled();
      await pods.get(owner)!.stop("SIGKILL");
      await reports(without(owner)[0]!, /its pod is not in the ring/);
      const next = startPod(owner);
      assert.equal(await settled(), owner);
      assert.equal(await next.stop(), 0);
      assert.match(await lab.run(owner, ["ip", "address"]), /200\/32 .*\n +valid_lft \d\dsec/);
    });

    it(
      "CP-15: the router prefers the new owner while it still has the route of the dead one",
      { skip: whyNoRouter("frr") },
      async (context) => {
        const { lab, startPod, settled, connect, reports } = await startNodes(
          context,
          ["203.0.113.1"],
          "visitor",
        );
        await lab.addNetwork(routerPlan(lab.topology));
        for (const name of names)
          startPod(name, "--bgp-peer=192.168.1.1", "--peer-asn=64513", "--my-asn=64512");
        await reports("n1", /no BGP session is up/);
        const frr = await startLanRouter({ lab });
        context.after(() => frr.stop());
        const first = await settled();
        await connect(first, false);
        await settled(without(first));
        const sessions = await lab.run("router", [
          "ss",
          "-Htn",
          "state",
          "established",
          "sport",
          "179",
        ]);
        assert.equal(sessions.trim().split("\n").length, 3);
      },
    );
  },
);

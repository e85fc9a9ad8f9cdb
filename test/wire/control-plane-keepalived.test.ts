/** Follows "Replace keepalived" of docs/guides/control-plane.md with Debian's keepalived. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { noKeepalived } from "../../tools/debian-keepalived.ts";
import { names, startNodes } from "../support/control-plane-lan.ts";
import { whyNot } from "../support/index.ts";
import { holdersOf, startKeepalived } from "../support/keepalived.ts";

const address = "192.168.1.200";
/** Asks over one connection for each line of its input, and ends if that breaks. The server closes only one that was idle after a request. */
const caller = `const socket = tls.connect({ host: "${address}", port: 6443, rejectUnauthorized: false }, () => console.log("open"));
  process.stdin.on("data", () => socket.write("GET / HTTP/1.1\\r\\nHost: api\\r\\nConnection: close\\r\\n\\r\\n"));
  socket.on("close", () => process.exit()).on("data", (data) => console.log(String(data)))`;

it(
  "CP-13, CP-19: the pods leave the address to keepalived, and its last node keeps it with an open connection",
  { skip: whyNot("root", "namespaces", "curl") ?? noKeepalived(), timeout: 300_000 },
  async (context) => {
    const nodes = await startNodes(context, [address]);
    const { lab, until, status } = nodes;
    const served = (): Promise<string> =>
      lab.run("client", ["curl", "-sSk", "-m1", `https://${address}:6443/`]);
    /** Waits until one keepalived alone has the address, the client reaches it, and each pod has seen that. */
    const master = (): Promise<string> =>
      until(async () => {
        const name = await served();
        assert.deepEqual(await holdersOf(nodes, address), [`${name} keepalived`]);
        for (const each of names) {
          const { owner, members, problems } = await status(each);
          assert.deepEqual([owner, members.length], [undefined, names.length]);
          assert.match(JSON.stringify(problems), /address-in-use/);
        }
        return name;
      });

    const daemons = new Map(names.map((name) => [name, startKeepalived(nodes, name, address)]));
    await until(async () => assert.equal((await holdersOf(nodes, address)).length, 1));
    const pods = names.map((name) => nodes.startPod(name));
    const first = await master();
    for (const pod of pods) assert.doesNotMatch(pod.output, /this node has the address/);

    // In keepalived's gap of 3 s a pod may serve the clients. It gives way to the new master, unless that is on its own node.
    await nodes.connect(first, false);
    await until(async () => {
      const others = names.filter((name) => name !== first);
      const holders = (await holdersOf(nodes, address, others)).map((text) => text.split(" ")[0]);
      const masters = others.filter((name) =>
        /Entering MASTER STATE(?![^]*Entering)/.test(daemons.get(name)!.output),
      );
      assert.deepEqual([holders, masters], [[await served()], holders]);
    });
    await nodes.connect(first, true);
    const second = await master();
    await daemons.get(second)!.stop();
    const last = await master();
    assert.notEqual(last, second);

    const connection = nodes.startOn("client", process.execPath, "-e", caller);
    await connection.line((line) => line === "open");
    for (const [name, daemon] of daemons) if (name !== last) await daemon.stop();
    assert.equal(await master(), last);
    await daemons.get(last)!.stop();
    assert.equal(await nodes.settled(), last);
    assert.deepEqual(await holdersOf(nodes, address), [`${last} pod`]);
    connection.write("ask");
    await connection.line((line) => line === last);
  },
);

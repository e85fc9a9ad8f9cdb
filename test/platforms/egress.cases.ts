/** Follows docs/guides/egress.md, with a server outside that tells each client its source address. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { commandsOf, follow } from "../cluster/manual.ts";
import { LineProgram } from "../support/index.ts";
import { webService } from "./application.ts";
import { workers } from "./platform.ts";
import { patiently, type Site } from "./site.ts";

const outside = ["192.168.1.2", "fd00:1::2"];
const both = (port: number) =>
  outside.flatMap((host) => [`tcp ${host} ${port}`, `udp ${host} ${port}`]);
const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

/** Runs in a pod. A line `NAME PROTOCOL HOST PORT` sends on the socket of that name, which it opens if it is new. */
const client = `const sockets = {};
  (async () => { for await (const line of readline.createInterface(process.stdin)) {
    const [, protocol, host, port] = line.split(" "), isTcp = protocol === "tcp";
    const socket = sockets[line] ??= (isTcp ? net.connect(port, host) : dgram.createSocket("udp" + net.isIP(host))).on("error", () => {});
    if (isTcp) socket.write("?"); else socket.send("?", port, host);
    const answer = events.once(socket, isTcp ? "data" : "message", { signal: AbortSignal.timeout(isTcp ? 20000 : 2000) });
    console.log(await answer.then(([data]) => String(data), (error) => error.code));
  } process.exit(0); })()`;

let sockets = 0;

/** The sources that the targets see. Without a name the connections are new ones. */
async function sources(
  pod: LineProgram,
  targets: readonly string[],
  name = `new-${sockets++}`,
): Promise<string[]> {
  const from = pod.lines.length;
  for (const target of targets) pod.write(`${name} ${target}`);
  await pod.line(() => true, from + targets.length - 1);
  return pod.lines.slice(from);
}

export function egressCases(site: Site): void {
  const { cluster } = site;
  const { lab } = cluster;
  const guide = (heading: string) =>
    follow(cluster, commandsOf("guides/egress.md", heading).join(""));

  it("EGR-2, EGR-3, EGR-6: all pods send from their Service's address, through a move, and within its limits", async (context) => {
    const start = (place: string, ...argv: string[]): LineProgram => {
      const program = new LineProgram(lab.commandLine(place, argv));
      context.after(() => program.endInput());
      return program;
    };
    await start(
      "lan",
      process.execPath,
      join(import.meta.dirname, "source-server.ts"),
      "25",
      "5060",
    ).line(Boolean);
    const names = (await cluster.kubectl("get", "pods", "-l=app=web", "-o=name"))
      .trim()
      .split("\n");
    const pods = names.map((name) =>
      start(
        "lan",
        "kubectl",
        `--kubeconfig=${lab.kubeconfig}`,
        "exec",
        "-i",
        name,
        "--",
        "node",
        "-e",
        client,
      ),
    );
    const all = (targets: string[], name?: string) =>
      Promise.all(pods.map((pod) => sources(pod, targets, name)));
    const usual = await all(both(5060), "early");
    await cluster.apply(webService("mail"));
    context.after(() => cluster.kubectl("delete", "service", "mail"));
    const mail = (await patiently(() => site.readTargets())).filter(
      ({ service }) => service === "mail",
    );
    const own = mail.flatMap(({ address }) => [address, address]);
    const see = (wanted: (before: string[]) => unknown[], port: number, name?: string) =>
      patiently(async () => assert.deepEqual(await all(both(port), name), usual.map(wanted)));

    await guide("Switch it on");
    await see(() => own, 25);
    await see(([tcp4, , tcp6]) => [tcp4, own[1], tcp6, own[3]], 5060, "early");
    await see(() => own, 25, "open");
    await insideIsUntouched(site, own);
    assert.equal(
      (await site.metallb("status")).match(/^default\/mail .* node\d +[\d.:fd]+$/gm)?.length,
      6,
    );

    const owner = (await cluster.announcerOf(own[0]!))!;
    await cluster.kubectl("label", "node", owner, `${excludeLabel}=`);
    await patiently(async () =>
      assert.notEqual((await cluster.announcerOf(own[0]!)) ?? owner, owner),
    );
    await see(() => own, 25, "open");
    await cluster.kubectl("label", "node", owner, `${excludeLabel}-`);

    await guide("Limit it");
    await see((before) => before.with(0, own[0]!), 25);
    await see((before) => before.with(1, own[0]!), 5060);

    await cluster.kubectl("annotate", "service", "mail", "metallb-ts/egress-");
    await see((before) => before, 5060, "early");
    for (const node of workers)
      assert.doesNotMatch(await lab.run(node, ["nft", "list tables"]), /egress/);
  });

  it("CLS-1: a closed port refuses, also if the node itself listens on it", async () => {
    for (const { client: place, address } of site.targets) {
      for (const protocol of place === "guest" ? ["tcp"] : ["tcp", "udp"]) {
        const script = `exec 3<>/dev/${protocol}/${address}/10250; echo >&3; cat <&3`;
        await patiently(async () =>
          assert.match(
            (await lab.exec(place, ["timeout", "2", "bash", "-ec", script])).stderr,
            /refused/,
            script,
          ),
        );
      }
    }
  });
}

async function insideIsUntouched({ cluster }: Site, addresses: readonly string[]): Promise<void> {
  const path =
    "-o=jsonpath={..podIPs[*].ip} {.items[?(@.metadata.name=='cluster')].spec.clusterIPs[*]}";
  const hosts = (await cluster.kubectl("get", "pods,services", path)).trim().split(" ");
  const script = `for (const host of process.argv.slice(1))
    http.get({ host, port: /^(10.244|fd00:244)/.test(host) ? 3000 : 80, agent: false }, (reply) => reply.on("data", (data) => console.log(String(data))))`;
  const pages = await cluster.kubectl(
    "exec",
    "deployment/web",
    "--",
    "node",
    "-e",
    script,
    ...hosts,
  );
  assert.equal(pages.match(/client=/g)?.length, 8);
  for (const address of addresses) assert.ok(!pages.includes(address), pages);
}

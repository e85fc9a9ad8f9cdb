/** The program of the static pod on a real LAN of three nodes. A small HTTPS server stands in for each API server. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startLab } from "../../sandbox/lab/index.ts";
import { cableOf } from "../../sandbox/lab/topology.ts";
import { makeSelfSigned } from "../../src/platform/tls/certificates.ts";
import { eventually } from "./eventually.ts";
import { LineProgram, spawnMetallb } from "./index.ts";
import { prioritize } from "./metallb-process.ts";

export const names = ["n1", "n2", "n3"];
const apiServer = `https.createServer(JSON.parse(fs.readFileSync(process.argv[1])), (_, reply) => reply.end(process.argv[2]))
  .listen(6443, "::", () => console.log("up"))`;

export async function startNodes(
  context: { after(end: () => Promise<void>): void },
  addresses: string[],
  client = "client",
) {
  const directory = mkdtempSync(join(tmpdir(), "control-plane-"));
  const lab = await startLab({
    stateDir: join(directory, "lab"),
    nodeNames: names,
    withCluster: false,
  });
  const programs: LineProgram[] = [];
  context.after(async () => {
    await Promise.all(programs.map((program) => program.stop("SIGKILL")));
    await lab.stop();
    rmSync(directory, { recursive: true });
  });
  const keyFile = join(directory, "key");
  writeFileSync(
    keyFile,
    JSON.stringify(await makeSelfSigned({ commonName: "api", dnsNames: ["api"], days: 1 })),
  );
  // Only the network is the lab's, so that signals reach the programs.
  const on = (name: string) => [
    "nsenter",
    `--net=/proc/${lab.anchorPid}/root/run/netns/${name}`,
    "unshare",
    "--uts",
    "sh",
    "-c",
    'echo $0 >/proc/sys/kernel/hostname; exec "$@"',
    name,
  ];
  const kept = (program: LineProgram): LineProgram => {
    programs.push(program);
    prioritize(program);
    return program;
  };
  const until = <T>(check: () => Promise<T>) =>
    eventually(check, undefined, {
      // Each look starts programs.
      wakeOn: (again) => setTimeout(again, 400).unref(),
      logs: () => programs.map(({ output }) => output).join("\n"),
    });
  const status = async (name: string) =>
    JSON.parse(await lab.run(name, ["curl", "-sS", "127.0.0.1:17474/status"]));
  const servers = new Map(
    names.map((name) => [
      name,
      kept(new LineProgram([...on(name), process.execPath, "-e", apiServer, keyFile, name])),
    ]),
  );
  for (const server of servers.values()) await server.line(Boolean);
  return {
    lab,
    servers,
    directory,
    keyFile,
    status,
    until,
    /** Starts a program on a node or the client, which ends with the test. */
    startOn: (name: string, ...command: string[]) =>
      kept(new LineProgram([...on(name), ...command])),
    startPod: (name: string, ...flags: string[]) =>
      kept(
        spawnMetallb(
          ["control-plane", `--address=${addresses.join()}`, `--key-file=${keyFile}`, ...flags],
          { launcher: on(name) },
        ),
      ),
    reports: (name: string, problem: RegExp) =>
      until(async () => assert.match(JSON.stringify((await status(name)).problems), problem)),
    /** The cable stays, as behind a switch that has failed. */
    connect: (name: string, isOn: boolean) =>
      lab.run("lan", [
        "ip",
        "link",
        "set",
        cableOf(name),
        ...(isOn ? ["master", "br-lan"] : ["nomaster"]),
      ]),
    ownsAlone: (name: string) => until(async () => assert.equal((await status(name)).owner, name)),
    /** Waits until these nodes are the ring, only their owner has the addresses, and the client reaches it. */
    settled: (ring = names): Promise<string> =>
      until(async () => {
        const {
          owner,
          members: [best],
        } = await status(ring[0]!);
        assert.ok(best.term > 0);
        for (const name of ring) {
          const { members, problems } = await status(name);
          const isUp = !servers.get(name)!.hasEnded;
          const has = (await lab.run(name, ["ip", "address"])).includes(addresses[0]!);
          assert.deepEqual(
            [members.length, problems.map(({ code }: { code: string }) => code), has],
            [ring.length, isUp ? [] : ["server-down"], name === owner],
          );
        }
        for (const host of addresses.map((text) => (text.includes(":") ? `[${text}]` : text)))
          assert.equal(
            await lab.run(client, ["curl", "-sSk", "-m1", `https://${host}:6443/`]),
            owner,
          );
        return owner;
      }),
  };
}

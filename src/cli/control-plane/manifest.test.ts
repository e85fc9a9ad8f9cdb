import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { parse } from "yaml";
import { eventually } from "../../../test/support/eventually.ts";
import { controlPlaneAddresses } from "../../model/kube/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import { processOutput } from "../terminal/output.ts";
import { runControlPlane } from "./control-plane.ts";
import { runManifest } from "./manifest.ts";

async function run(line: string, program = runManifest) {
  let text = "";
  const write = (more: string): void => void (text += more);
  const status = await program(
    line.split(" "),
    {},
    { ...processOutput({}), out: write, err: write },
  );
  return { status, text };
}

const bgp = "--bgp-peer=192.0.2.1 --peer-asn=1 --my-asn=2";

describe("metallb manifest control-plane", () => {
  it("CP-9: passes its flags on, and only the init container sees the key file", async () => {
    const pod = parse(
      (
        await run(
          `control-plane --address FD00::0200,192.0.2.200 --key-file /token ${bgp} --bgp-password-file /md5`,
        )
      ).text,
    );
    const {
      containers: [main],
      initContainers: [init],
      volumes,
    } = pod.spec;
    assert.deepEqual(controlPlaneAddresses(pod).map(formatAddress), ["192.0.2.200", "fd00::200"]);
    assert.equal(
      main.args.join(" "),
      `--address=192.0.2.200,fd00::200 --key-file=/key/derived ${bgp} --bgp-password-file=/bgp-password-file`,
    );
    const seenBy = ({ volumeMounts }: typeof main) =>
      volumeMounts.flatMap(
        ({ name }: typeof main) =>
          volumes.find((volume: typeof main) => volume.name === name).hostPath?.path ?? [],
      );
    assert.deepEqual([seenBy(init), seenBy(main)], [["/token"], ["/md5"]]);
  });

  it("CP-18: mounts a client certificate only where it is needed, and a renewed one by its directory", async () => {
    const mounted = async (flags: string) => {
      const { containers, volumes } = parse(
        (await run(`control-plane --address 192.0.2.200 ${flags}`.trim())).text,
      ).spec;
      const paths = containers[0].volumeMounts
        .slice(1)
        .map(({ name, mountPath }: Record<string, string>) => {
          assert.equal(
            volumes.find((volume: { name: string }) => volume.name === name).hostPath.path,
            mountPath,
          );
          return mountPath;
        });
      return [
        ...paths,
        ...containers[0].args.filter((word: string) => word.startsWith("--client-key")),
      ];
    };
    const [agent, current] = ["/data/rke2/agent/client-kubelet", "/pki/kubelet-client-current.pem"];
    assert.deepEqual(await mounted(""), []);
    assert.deepEqual(await mounted("--key-file /data/rke2/server/token"), [
      `${agent}.crt`,
      `${agent}.key`,
      `--client-key=${agent}.key`,
    ]);
    assert.deepEqual(await mounted(`--client-cert ${current}`), [
      "/pki",
      `--client-key=${current}`,
    ]);
  });

  it("CP-21: --follow writes the key of each usable content of the file, until a signal", async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "key-"));
    const [from, to] = [join(directory.path, "from"), join(directory.path, "to")];
    writeFileSync(from, "a".repeat(16));
    const others = process.listeners("SIGTERM");
    const ended = run(
      `--address 192.0.2.200 --key-file ${from} --write-key ${to} --follow`,
      runControlPlane,
    );
    const first = await eventually(async () => readFileSync(to, "utf8"), Boolean);
    writeFileSync(from, "b".repeat(16));
    await eventually(
      async () => readFileSync(to, "utf8"),
      (key) => key !== first && key.length === 64,
    );
    process.listeners("SIGTERM").find((listener) => !others.includes(listener))!("SIGTERM");
    assert.deepEqual(await ended, { status: 0, text: "" });
  });

  for (const [flags, error] of Object.entries({
    "--address 192.0.2.201": /one of each family/,
    "--address fd00::1/64": /without port or prefix length/,
    "--address ff02::1": /unicast/,
    "--nodes 192.0.2.1,192.0.2.200": /belongs to a node/,
    "--gossip-port 7946": /speakers use 7946/,
    "--api-port 0": /--api-port "0"/,
    "--check-port 9345,http": /--check-port "http"/,
    "--client-key /key": /needs --client-cert/,
    "--client-cert cert.pem": /absolute path/,
    "--failover-time 249ms": /from 250ms to 1m/,
    "--failover-time 5": /from 250ms to 1m/,
    "--interface a/b": /such as eth0/,
    "--key-file token": /absolute path/,
    "--image=": /--image/,
    "--my-asn 1": /needs --bgp-peer/,
    "--bgp-peer 192.0.2.1": /needs --my-asn/,
    [`${bgp} --bgp-source eth0`]: /give a subnet/,
    speaker: /name the manifest/,
  })) {
    it(`CP-9: refuses ${flags}`, async () => {
      const { status, text } = await run(`control-plane --address 192.0.2.200 ${flags}`);
      assert.equal(status, 2);
      assert.match(text, error);
    });
  }

  it("CP-9: the key depends on the secret and the address, and a weak secret is refused unseen", async () => {
    using directory = mkdtempDisposableSync(join(tmpdir(), "key-"));
    const [from, to] = [join(directory.path, "from"), join(directory.path, "to")];
    const keyOf = async (secret: string, address = "192.0.2.200") => {
      writeFileSync(from, secret);
      const { status, text } = await run(
        `--address ${address} --key-file ${from} --write-key ${to}`,
        runControlPlane,
      );
      return status === 0 ? readFileSync(to, "utf8") : text;
    };
    const secret = "sixteen letters!";
    const key = await keyOf(secret);
    assert.equal(await keyOf(`${secret}\r\n`), key);
    assert.equal(
      new Set([key, await keyOf(`${secret}2`), await keyOf(secret, "192.0.2.201")]).size,
      3,
    );
    assert.equal(
      await keyOf("hunter2"),
      `metallb control-plane: --key-file "${from}": it has fewer than 16 characters\n`,
    );
  });
});

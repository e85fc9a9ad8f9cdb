import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { runExplain } from "./explain.ts";

const directory = mkdtempSync(join(tmpdir(), "metallb-explain-"));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, content: unknown): string {
  writeFileSync(join(directory, name), JSON.stringify(content));
  return join(directory, name);
}

const pool = (namespace: string, prefix: string) => ({
  apiVersion: "metallb.io/v1beta1",
  kind: "IPAddressPool",
  metadata: { name: namespace, namespace },
  spec: { addresses: [prefix] },
});
const service = (namespace: string, name: string) => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name, namespace },
  spec: { type: "LoadBalancer", clusterIP: "10.96.0.1" },
});
const rules = {
  "metallb-ts/reserved": "192.0.2.9=shop/later, 192.0.2.8=shop/web",
  "metallb-ts/addresses-per-namespace": "3",
};
const ruled = pool("metallb-system", "192.0.2.0/24");
const objects = file("objects.json", {
  apiVersion: "v1",
  kind: "List",
  items: [
    { ...ruled, metadata: { ...ruled.metadata, annotations: rules } },
    pool("lb", "198.51.100.0/24"),
    service("default", "web"),
    service("default", "api"),
    service("shop", "web"),
    service("shop", "db"),
  ],
});
const kubeconfig = file("kubeconfig", {
  "current-context": "all",
  contexts: [
    { name: "all", context: { cluster: "lab" } },
    { name: "shop", context: { cluster: "lab", namespace: "shop" } },
  ],
  clusters: [{ name: "lab", cluster: { server: "https://192.0.2.1" } }],
});

async function explain(command: string) {
  let [out, err] = ["", ""];
  const output = {
    out: (text: string) => void (out += text),
    err: (text: string) => void (err += text),
    hasColours: false,
  };
  const argv = [...command.split(" "), "-f", objects, "--kubeconfig", kubeconfig];
  const status = await runExplain(argv, {}, output);
  return { status, first: out.split("\n")[0], out, err };
}

describe("metallb explain", () => {
  it("finds the Service by kind, name and namespace as kubectl does", async () => {
    for (const [command, found] of [
      ["service web", "default/web"],
      ["service/web", "default/web"],
      ["services/web -n shop", "shop/web"],
      ["svc web --namespace=shop", "shop/web"],
      ["Service db --context shop", "shop/db"],
      ["svc web --context shop", "shop/web"],
      // The namespace may be missing.
      ["svc api --context shop", "default/api"],
      ["service shop/web", "shop/web"],
      ["service shop/web -n shop", "shop/web"],
    ] as const) {
      const { first, err } = await explain(command);
      assert.match(`${err}${first}`, new RegExp(`^${found} has 192\\.0\\.2\\.\\d from`), command);
    }
  });

  it("says what pools reserve for the Service, also before it exists, and how much its namespace may have", async () => {
    const { out } = await explain("service shop/web");
    assert.match(out, /^shop\/web has 192\.0\.2\.8 from/);
    assert.match(out, /metallb-system +192\.0\.2\.8 is reserved for it/);
    assert.match(out, /metallb-system +namespace shop may have 3 of its addresses/);
    const { err, status } = await explain("service shop/later");
    assert.match(
      err,
      /no Service shop\/later .*; 192\.0\.2\.9 of pool metallb-system is reserved for it/,
    );
    assert.equal(status, 2);
  });

  it("reads MetalLB's own namespace by its flag, and by --namespace where it can mean nothing else", async () => {
    const own = await explain("svc web -n shop --metallb-namespace lb");
    assert.match(`${own.err}${own.first}`, /^shop\/web has 198\.51\.100\.\d from pool lb$/);
    for (const command of ["service shop/db -n lb", "service api --namespace lb"]) {
      const { first, err } = await explain(command);
      assert.match(first ?? "", /^\w+\/\w+ has 198\.51\.100\.\d from pool lb$/);
      assert.match(
        err,
        /^metallb explain: --namespace is taken for MetalLB's own, as before; .*\n$/,
      );
    }
  });

  it("says which Service may be meant where there is none of this name", async () => {
    for (const [command, problem] of [
      ["svc db", "there is no Service default/db (there is shop/db: give its namespace with -n)"],
      [
        "svc api -n shop",
        "there is no Service shop/api (there is default/api: give its namespace with -n)",
      ],
      ["svc x", "there is no Service default/x (there are: default/web, default/api)"],
      [
        "svc \u001b[2Jx -n y",
        String.raw`there is no Service y/\x1b[2Jx (there are: none in namespace y)`,
      ],
      [
        "svc shop/web -n lb --metallb-namespace lb",
        "shop/web and --namespace lb name two namespaces of the Service: give one",
      ],
    ] as const) {
      const { status, err } = await explain(command);
      assert.deepEqual([status, err], [2, `metallb explain: ${problem}\n`]);
    }
  });

  it("asks what to explain where the words name no Service", async () => {
    for (const command of [
      "service",
      "pool lan",
      "svc/",
      "svc/web svc/api",
      "svc web api",
      "svc a/b/c",
    ]) {
      const { status, err } = await explain(command);
      assert.equal(status, 2, command);
      assert.match(err, /^metallb explain: name what to explain: service NAME\n/);
    }
    const { err } = await explain("shop/web");
    assert.match(err, /^metallb explain: name what to explain: service shop\/web\n/);
  });
});

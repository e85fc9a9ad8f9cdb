/**
 * The contents of a release as a CycloneDX document: packages with versions and licences. It contains no time and no
 * random number.
 */
import packageJson from "../../package.json" with { type: "json" };
import type { Architecture } from "./architectures.ts";
import type { DebianPackage } from "./debian-libraries.ts";
import { lockedPackages, type LockedPackage } from "./npm-packages.ts";

export interface ImageContents {
  readonly architecture: Architecture;
  readonly libraries: readonly DebianPackage[];
  readonly packages: readonly string[];
}

/** The text of the document. */
export function billOfMaterials(images: readonly ImageContents[], revision: string): string {
  const locked = lockedPackages();
  const names = images.flatMap(({ architecture: { node }, packages }) => [
    ...packages,
    `node-linux-${node}`,
    `@koromix/koffi-linux-${node}`,
  ]);
  const debian = images.flatMap(({ architecture, libraries }) =>
    libraries.map(({ name, version }) => {
      const purl = `pkg:deb/debian/${encodeURIComponent(name)}@${encodeURIComponent(version)}`;
      return { type: "library", name, version, purl: `${purl}?arch=${architecture.name}` };
    }),
  );
  const components = [...new Set(names)].map((name) => npmComponent(name, locked.get(name)!));
  const document = {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: {
      component: {
        type: "application",
        name: packageJson.name,
        version: packageJson.version,
        licenses: [{ license: { id: packageJson.license } }],
        properties: [{ name: "revision", value: revision }],
      },
    },
    components: [...components, ...debian].map((component) => ({
      ...component,
      "bom-ref": component.purl,
    })),
  };
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

function npmComponent(name: string, { version, license, integrity }: LockedPackage) {
  const [algorithm = "", sum = ""] = (integrity ?? "").split("-");
  return {
    type: "library",
    name,
    version,
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    ...(license === undefined ? {} : { licenses: [{ expression: license }] }),
    ...(algorithm === "sha512"
      ? { hashes: [{ alg: "SHA-512", content: Buffer.from(sum, "base64").toString("hex") }] }
      : {}),
  };
}

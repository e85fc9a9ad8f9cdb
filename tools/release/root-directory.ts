/**
 * Creates the files of an image: Node, its libraries, the native module, the bundle, the entry points and the licences.
 */
import { chmodSync, copyFileSync, cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { compileDaemons } from "../bundle-daemons.ts";
import { type Architecture, nodeIn } from "./architectures.ts";
import { bundleFiles } from "./bundle-files.ts";
import { run } from "./commands.ts";
import { installFrrFiles } from "./frr-files.ts";
import { fetchEmulator, installLibraries, type DebianPackage } from "./debian-libraries.ts";
import { fetchPackage, fetchUnlockedPackage, lockedPackages } from "./npm-packages.ts";

const root = dirname(dirname(import.meta.dirname));

export interface RootDirectory {
  readonly path: string;
  readonly libraries: readonly DebianPackage[];
  /** The npm packages whose code is in the bundle. */
  readonly packages: readonly string[];
}

/** `bundle` is the directory that `npm run build` fills. */
export function makeRootDirectory(
  architecture: Architecture,
  bundle: string,
  work: string,
): RootDirectory {
  const path = join(work, "root");
  const licences = join(path, "licenses");
  for (const directory of ["bin", "etc", "app/dist", "licenses"]) {
    mkdirSync(join(path, directory), { recursive: true });
  }
  installNode(architecture, path, work);
  const libraries = installLibraries(architecture, path, join(work, "debian"));
  for (const { name, copyright } of libraries) copyFileSync(copyright, join(licences, name));
  installNativeModule(architecture, path, work);
  const { names, packages } = bundleFiles(bundle);
  for (const name of names) copyFileSync(join(bundle, name), join(path, "app/dist", name));
  compileDaemons(join(path, "app/dist"), nodeOfImage(architecture, path, work));
  copyFileSync(join(root, "LICENSE"), join(licences, "metallb-ts"));
  copyFileSync(join(bundle, "LICENSES.txt"), join(licences, "npm-packages"));
  writeFileSync(
    join(path, "etc/passwd"),
    "root:x:0:0:root:/:/bin/false\nnobody:x:65534:65534:nobody:/:/bin/false\n",
  );
  for (const program of ["controller", "speaker"]) writeEntryPoint(join(path, program), program);
  writeEntryPoint(join(path, "bin/metallb"));
  writeEntryPoint(join(path, "cp-tool"), "cp-tool");
  installFrrFiles(architecture, path);
  return { path, libraries, packages };
}

function installNode(architecture: Architecture, path: string, work: string): void {
  const node = fetchPackage(`node-linux-${architecture.node}`, work);
  const program = join(path, "bin/node");
  copyFileSync(join(node, "bin/node"), program);
  // The names of functions are only for debuggers, and take a fifth of the file.
  run(`${architecture.triplet}-strip`, [program]);
  copyFileSync(join(node, "LICENSE"), join(path, "licenses/node"));
}

/** The command that starts the image's Node on this machine, with the image's libraries. */
function nodeOfImage(architecture: Architecture, path: string, work: string): string[] {
  const node = nodeIn(architecture, path);
  if (architecture.node === process.arch) return node;
  return [fetchEmulator(architecture, join(work, "emulator")), ...node];
}

/** The build for musl is left out, because the image has glibc. */
function installNativeModule(architecture: Architecture, path: string, work: string): void {
  const name = `@koromix/koffi-linux-${architecture.node}`;
  const from = fetchPackage(name, work);
  const to = join(path, "app/node_modules", name);
  const build = `linux_${architecture.node}`;
  mkdirSync(to, { recursive: true });
  for (const file of ["package.json", "index.js"]) copyFileSync(join(from, file), join(to, file));
  cpSync(join(from, build), join(to, build), { recursive: true });
  // The packages for single architectures do not contain their licence, but the common package does.
  const whole = fetchUnlockedPackage("koffi", lockedPackages().get(name)!.version, work);
  copyFileSync(join(whole, "LICENSE.txt"), join(path, "licenses/koffi"));
}

/** A program without a shell. The kernel starts Node by the first line, which can have only one argument. */
function writeEntryPoint(file: string, verb?: string): void {
  const lines = [
    "#!/bin/node --disable-warning=ExperimentalWarning",
    ...(verb === undefined ? [] : [`process.argv.splice(2, 0, "${verb}");`]),
    `import("/app/dist/metallb.mjs");`,
  ];
  writeFileSync(file, `${lines.join("\n")}\n`);
  chmodSync(file, 0o755);
}

/**
 * The cgroups of the nodes' containers. Unlike processes and namespaces they remain after the process that created
 * them. So their names contain that process, and those of dead processes are removed.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

const root = "/sys/fs/cgroup";
/** By default all pods of a node together get the share of one process, which is too little on a busy machine. */
const nodeWeights = { "cpu.shares": "8192", "cpu.weight": "800" };

/** The folders in which cgroups are created: one for each controller in version 1, or the root in version 2. */
function hierarchies(): string[] {
  if (existsSync(join(root, "cgroup.controllers"))) return [root];
  return readdirSync(root)
    .map((name) => join(root, name))
    .filter((folder) => existsSync(join(folder, "cgroup.procs")));
}

/** Creates `/NAME` for a kubelet's `cgroupRoot`. */
export function makeCgroup(name: string): void {
  const offered = join(root, "cgroup.subtree_control");
  // In version 2 a new cgroup has only the controllers that its parent offers.
  if (existsSync(offered)) writeFileSync(offered, "+cpu +cpuset +memory +pids");
  for (const hierarchy of hierarchies()) {
    const folder = join(hierarchy, name);
    mkdirSync(folder, { recursive: true });
    for (const [file, weight] of Object.entries(nodeWeights)) {
      if (existsSync(join(folder, file))) writeFileSync(join(folder, file), weight);
    }
    // In version 1 a new cpuset has no processor and no memory, and accepts no process until it has both.
    for (const file of ["cpuset.cpus", "cpuset.mems"]) {
      if (hierarchy === root || !existsSync(join(hierarchy, file))) continue;
      writeFileSync(join(folder, file), readFileSync(join(hierarchy, file)));
    }
  }
}

/** Removes the cgroups for whose names `isLeft` is true, with all cgroups below them. */
export function removeCgroups(isLeft: (name: string) => boolean): void {
  for (const hierarchy of hierarchies()) {
    for (const name of foldersIn(hierarchy).filter(isLeft)) removeTree(join(hierarchy, name));
  }
}

function removeTree(folder: string): void {
  for (const name of foldersIn(folder)) removeTree(join(folder, name));
  rmdirSync(folder);
}

function foldersIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name);
}

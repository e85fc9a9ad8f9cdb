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

/** The directories in which cgroups are created: one for each controller in version 1, or the root in version 2. */
function hierarchies(): string[] {
  if (existsSync(join(root, "cgroup.controllers"))) return [root];
  return readdirSync(root)
    .map((name) => join(root, name))
    .filter((directory) => existsSync(join(directory, "cgroup.procs")));
}

/** Creates `/NAME` for a kubelet's `cgroupRoot`. */
export function makeCgroup(name: string): void {
  const offered = join(root, "cgroup.subtree_control");
  // In version 2 a new cgroup has only the controllers that its parent offers.
  if (existsSync(offered)) writeFileSync(offered, "+cpu +cpuset +memory +pids");
  for (const hierarchy of hierarchies()) {
    const directory = join(hierarchy, name);
    mkdirSync(directory, { recursive: true });
    for (const [file, weight] of Object.entries(nodeWeights)) {
      if (existsSync(join(directory, file))) writeFileSync(join(directory, file), weight);
    }
    // In version 1 a new cpuset has no CPU and no memory, and accepts no process until it has both.
    for (const file of ["cpuset.cpus", "cpuset.mems"]) {
      if (hierarchy === root || !existsSync(join(hierarchy, file))) continue;
      writeFileSync(join(directory, file), readFileSync(join(hierarchy, file)));
    }
  }
}

/** Removes the cgroups for whose names `isLeft` is true, with all cgroups below them. */
export function removeCgroups(isLeft: (name: string) => boolean): void {
  for (const hierarchy of hierarchies()) {
    for (const name of directoriesIn(hierarchy).filter(isLeft)) removeTree(join(hierarchy, name));
  }
}

function removeTree(directory: string): void {
  try {
    for (const name of directoriesIn(directory)) removeTree(join(directory, name));
    rmdirSync(directory);
  } catch (error) {
    // Another run may be removing the same leftovers.
    if (existsSync(directory)) throw error;
  }
}

function directoriesIn(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => entry.name);
}

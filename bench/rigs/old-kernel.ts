/** What balancing costs on Debian's kernel, in an emulated machine with one CPU and no network (amd64 Debian). */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "rolldown";
import { debianKernel } from "../../test/ipvs/debian-kernel.ts";
import { writeInitramfs } from "../../test/ipvs/initramfs.ts";

const koffi = `node_modules/@koromix/koffi-linux-${process.arch}`;

const startScript = `#!/bin/sh
export PATH=/bin:/busybox HOME=/
/bin/busybox mkdir /busybox
/bin/busybox --install -s /busybox
ln -s /bin /sbin # where the kernel looks for modprobe
mount -t proc proc /proc
mount -t devtmpfs dev /dev
modprobe -a nf_conntrack nf_tables
node /app/program.mjs && node /app/program.mjs apart
echo "the program ended with $?"
poweroff -f
`;

export async function measureOldKernel(): Promise<void> {
  const needed = ["qemu-system-x86_64", "busybox", "depmod"];
  if (needed.some((program) => spawnSync("which", [program]).status !== 0))
    throw new Error("--parts old-kernel: run apt-get install qemu-system-x86 busybox kmod");
  const [kernel, directory] = [debianKernel(), mkdtempSync(join(tmpdir(), "old-kernel-"))];
  try {
    const [program, initramfs] = [join(directory, "program.mjs"), join(directory, "initramfs")];
    const input = join(import.meta.dirname, "old-kernel-program.ts");
    await build({ input, platform: "node", output: { file: program } });
    writeInitramfs(initramfs, join(directory, "draft"), {
      programs: ["sh", "modprobe", process.execPath],
      copies: {
        "/bin/busybox": "/bin/busybox",
        "/lib/modules": join(kernel.root, "lib/modules"),
        "/app/program.mjs": program,
        [`/app/${koffi}`]: join(import.meta.dirname, "../..", koffi),
      },
      texts: { "/init": startScript },
    });
    boot(kernel.image, initramfs);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function boot(kernel: string, initrd: string): void {
  const options = {
    machine: "q35,accel=tcg",
    cpu: "max",
    // The clock counts 4 ns for each instruction, so the figures depend neither on this machine nor on its load.
    icount: "shift=2,sleep=off",
    m: "2048",
    kernel,
    initrd,
    append: "console=ttyS0 quiet panic=-1 mitigations=off no_timer_check",
    display: "none",
    serial: "stdio",
  };
  const words = Object.entries(options).flatMap(([option, value]) => [`-${option}`, value]);
  const { stdout, stderr } = spawnSync(
    "qemu-system-x86_64",
    ["-nodefaults", "-no-user-config", "-no-reboot", ...words],
    { encoding: "utf8", timeout: 1_800_000 },
  );
  if (!stdout.includes("the program ended with 0"))
    throw new Error(`the emulated machine failed:\n${stdout}${stderr}`);
  for (const row of stdout.match(/\{"experiment".*\}/g) ?? []) process.stdout.write(`${row}\n`);
}

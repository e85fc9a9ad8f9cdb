/**
 * The machine of a node: its own processes, mounts and host name, in the network namespace of its name. All its state is in
 * files, so any process can control it.
 */
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

/** Kubernetes has these paths built in. They outlast a power cut. */
const diskDirectories = ["/etc/kubernetes", "/var/lib/etcd", "/var/lib/kubelet", "/var/log"];

/** The first process. When it dies, the kernel ends all others and removes the mounts. */
const init = `hostname "$1"
  mount -t tmpfs -o mode=755 tmpfs /run
  for directory in ${diskDirectories.join(" ")}; do
    mkdir -p "$0/disk$directory" $directory
    mount --bind "$0/disk$directory" $directory
  done
  touch "$0/booted"
  sleep infinity & wait`;

/** The parent of the first process is outside of the machine, where others can find it by its ID. */
const findInit = 'parent=$(cat "$0/machine.pid"); init=$(cat /proc/$parent/task/$parent/children)';

const quoted = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;

export class Machine {
  readonly name: string;
  /** The directory for all its files. */
  readonly stateDir: string;
  readonly #enter: readonly string[];

  /** `enter` begins a command line that runs the rest of it in the lab; default: this process is there. */
  constructor(name: string, stateDir: string, enter: readonly string[] = []) {
    this.name = name;
    this.stateDir = stateDir;
    this.#enter = enter;
  }

  async boot(): Promise<void> {
    mkdirSync(this.stateDir, { recursive: true });
    // `ip netns exec` is not used, because it mounts a /sys without cgroups.
    const script = `rm -f "$0/booted"
      nsenter --net=/run/netns/$1 unshare --mount --uts --pid --fork --mount-proc \\
        bash -ec "$2" "$0" "$1" >"$0/machine.log" 2>&1 &
      echo $! >"$0/machine.pid"
      until [ -e "$0/booted" ]; do kill -0 $! || { cat "$0/machine.log" >&2; exit 1; }; sleep 0.02; done`;
    await this.#shell(script, [this.name, init]);
  }

  /** Resolves when all its processes have ended. */
  async powerOff(): Promise<void> {
    await this.#shell(
      `${findInit}; kill -KILL $init; while kill -0 $init 2>/dev/null; do sleep 0.02; done`,
    );
  }

  /** Returns standard output. Rejects with standard error if the command fails. */
  run(argv: readonly string[]): Promise<string> {
    return this.#shell(
      `${findInit}; exec nsenter --target $init --mount --uts --pid --net -- "$@"`,
      argv,
    );
  }

  /** Starts a program that runs until `kill` or a power cut, with its output in SERVICE.log. Without `argv`: as last time. */
  async start(service: string, argv?: readonly string[]): Promise<void> {
    const files = join(this.stateDir, service);
    if (argv !== undefined) {
      const script = `echo $$ >/run/${service}.started\nexec ${argv.map(quoted).join(" ")}\n`;
      writeFileSync(`${files}.sh`, script);
    }
    await this.run(["sh", "-c", 'sh "$0.sh" >>"$0.log" 2>&1 &', files]);
  }

  async kill(service: string): Promise<void> {
    const script = `pid=$(cat /run/${service}.started); kill -KILL $pid; while [ -e /proc/$pid ]; do sleep 0.02; done`;
    await this.run(["sh", "-ec", script]);
  }

  async #shell(script: string, words: readonly string[] = []): Promise<string> {
    const [program = "", ...rest] = [...this.#enter, "sh", "-ec", script, this.stateDir, ...words];
    return (await promisify(execFile)(program, rest, { timeout: 300_000 })).stdout;
  }
}

/**
 * The machine of one router: mounts and processes of its own, in a network namespace of a test.
 *
 * Its first process is a shell that reads commands from the test. It ends with the test, also with one that is killed,
 * and the kernel then ends the daemons. A signal at the parent's death would not do: FRR changes its user, which cancels
 * that. All files are in memory, and go with the last process.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { LineProgram } from "../line-program.ts";

const setUp = `root=$1
for directory in /run /var/run /var/tmp /var/lib/frr /etc/frr; do
  [ -z "$root" ] || mkdir -p "$root$directory"
  [ -L "$root$directory" ] || [ ! -d "$root$directory" ] || mount -t tmpfs none "$root$directory"
done
mkdir -p -m 777 "$root/run/frr" "$root/var/run/frr"
[ -z "$root" ] || for directory in /dev /proc; do mkdir -p "$root$directory"; mount --rbind $directory "$root$directory"; done
exec chroot "$root/" sh`;

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** The youngest child of a process; undefined: it has none. */
function lastChildOf(pid: number): number | undefined {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
  return children === "" ? undefined : Number(children.split(" ").at(-1));
}

export class RouterHost {
  readonly #shell: LineProgram;
  #pid = 0;
  #commands = 0;
  /** The process of each daemon, as the test's machine numbers it. */
  readonly #daemons = new Map<string, number>();

  private constructor(shell: LineProgram) {
    this.#shell = shell;
  }

  /** `root`: the directory with the router's programs and all that they load; empty for those that are installed. */
  static async start(launcher: readonly string[], root: string): Promise<RouterHost> {
    const unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"];
    const host = new RouterHost(
      new LineProgram([...launcher, ...unshare, "sh", "-ec", setUp, "sh", root]),
    );
    await host.#type(":");
    for (let pid: number | undefined = host.#shell.pid; pid; pid = lastChildOf(pid))
      host.#pid = pid;
    return host;
  }

  /** Has the shell run a command, and returns its exit status. */
  async #type(command: string): Promise<number> {
    const done = `done ${(this.#commands += 1)}: `;
    const from = this.#shell.lines.length;
    this.#shell.write(`${command}\necho ${done}$?`);
    return Number(
      (await this.#shell.line((line) => line.startsWith(done), from)).slice(done.length),
    );
  }

  /** The command line that runs a command with the router's network and files. */
  on(command: readonly string[]): string[] {
    return ["nsenter", `--target=${this.#pid}`, "--mount", "--net", "--root", "--wd", ...command];
  }

  /** Where the test finds a file of the router. */
  path(file: string): string {
    return `/proc/${this.#pid}/root${file}`;
  }

  write(file: string, text: string): void {
    writeFileSync(this.path(file), text);
  }

  read(file: string): string {
    return readFileSync(this.path(file), "utf8");
  }

  /** Runs a command to its end, and returns its output. `isNoError`: output that counts although the command fails. */
  async run(command: readonly string[], isNoError?: RegExp): Promise<string> {
    const file = `/run/output-${this.#commands}`;
    const status = await this.#type(`${command.map(quoted).join(" ")} < /dev/null > ${file} 2>&1`);
    const output = this.read(file);
    rmSync(this.path(file));
    if (status === 0 || isNoError?.test(output)) return output;
    throw new Error(`${command.join(" ")} failed: ${output}`);
  }

  /** Its output goes to a file, as a full pipe would stop it. `env`: words such as `NAME=value`. */
  async startDaemon(
    name: string,
    command: readonly string[],
    env: readonly string[] = [],
  ): Promise<void> {
    await this.#type(
      `${[...env, ...command.map(quoted)].join(" ")} >> /run/${name}.log 2>&1 & ${name}=$!`,
    );
    this.#daemons.set(name, lastChildOf(this.#pid) ?? 0);
  }

  pidOf(name: string): number {
    const pid = this.#daemons.get(name);
    if (pid === undefined) throw new Error(`the router has no daemon ${name}`);
    return pid;
  }

  async kill(name: string): Promise<void> {
    await this.#type(`kill -KILL $${name}; wait $${name}`);
  }

  /** The last lines of each daemon. */
  logs(): string {
    const tail = (name: string): string =>
      this.read(`/run/${name}.log`).trimEnd().split("\n").slice(-30).join("\n");
    return [...this.#daemons.keys()].map((name) => `${name} says:\n${tail(name)}`).join("\n");
  }

  /** Returns when all its processes have ended. */
  async stop(): Promise<void> {
    if (!this.#shell.hasEnded) process.kill(this.#pid, "SIGKILL");
    await this.#shell.ended();
  }
}

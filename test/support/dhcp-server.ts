/** One of Debian's four DHCP servers on a host of a test's network. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inDhcpServers } from "../../tools/debian-dhcp.ts";
import { eventually } from "./eventually.ts";
import { LineProgram } from "./line-program.ts";

export const dhcpServerKinds = ["dnsmasq", "udhcpd", "dhcpd", "kea"] as const;

export interface DhcpServerOptions {
  readonly kind: (typeof dhcpServerKinds)[number];
  /** The command that runs the following command on the host, with mounts of its own. */
  readonly on: readonly string[];
  readonly link: string;
  /** The first three bytes of its /24. */
  readonly network: string;
  /** The last bytes of the first and last address that it gives. */
  readonly range: readonly [number, number];
  /** dnsmasq gives two minutes at least. */
  readonly seconds: number;
}

/** What it logs when it is ready. */
const greetings = {
  dnsmasq: /DHCP, IP range/,
  udhcpd: /started/,
  dhcpd: /Server starting service/,
  kea: /DHCP4_STARTED/,
};

/** Runs the following command until the input ends. A signal would only reach the program that enters the lab, which forks. */
const untilEndOfInput = [
  "sh",
  "-c",
  'setpriv --pdeathsig KILL -- "$@" & cat; kill -KILL $!; wait',
  "sh",
];

export class DhcpServer {
  readonly #program: LineProgram;
  readonly #directory = mkdtempSync(join(tmpdir(), "dhcp-server-"));

  private constructor(options: DhcpServerOptions) {
    const { words, text } = setupOf(options, this.#directory);
    writeFileSync(join(this.#directory, "conf"), `${text}\n`);
    writeFileSync(join(this.#directory, "leases"), "");
    const env = { ...process.env, KEA_PIDFILE_DIR: this.#directory, KEA_LOCKFILE_DIR: "none" };
    this.#program = new LineProgram(
      [...options.on, ...untilEndOfInput, ...inDhcpServers(words)],
      env,
    );
  }

  /** It knows no leases, as a home router after a power cut. */
  static async start(options: DhcpServerOptions): Promise<DhcpServer> {
    const server = new DhcpServer(options);
    await server.expectLog(greetings[options.kind]);
    return server;
  }

  get log(): string {
    return this.#program.output;
  }

  /** Its file of leases. */
  get leases(): string {
    return readFileSync(join(this.#directory, "leases"), "utf8");
  }

  async expectLog(pattern: RegExp): Promise<void> {
    await eventually(
      () => this.log,
      (log) => pattern.test(log),
    );
  }

  async stop(): Promise<void> {
    this.#program.endInput();
    await this.#program.ended();
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

function setupOf(
  { kind, link, network, range, seconds }: DhcpServerOptions,
  directory: string,
): { words: string[]; text: string } {
  const [first, last] = range.map((end) => `${network}.${end}`);
  const [conf, leases, pid] = [
    join(directory, "conf"),
    join(directory, "leases"),
    join(directory, "pid"),
  ];
  const subnet = { id: 1, subnet: `${network}.0/24`, pools: [{ pool: `${first}-${last}` }] };
  const kea = {
    "interfaces-config": { interfaces: [link] },
    "lease-database": { type: "memfile", persist: false },
    "valid-lifetime": seconds,
    subnet4: [subnet],
  };
  return {
    // Not authoritative, so it keeps silent about a lease that it has lost.
    dnsmasq: {
      words: ["dnsmasq", "-d", "--user=root", "--group=root", "-C", conf],
      text: `interface=${link}\nport=0\ndhcp-leasefile=${leases}\ndhcp-range=${first},${last},${seconds}`,
    },
    udhcpd: {
      words: ["busybox", "udhcpd", "-f", conf],
      text: `interface ${link}\nstart ${first}\nend ${last}\nlease_file ${leases}\npidfile ${pid}\nmin_lease 1\noption lease ${seconds}`,
    },
    dhcpd: {
      words: ["dhcpd", "-d", "-cf", conf, "-lf", leases, "-pf", pid, link],
      text: `authoritative; min-lease-time 1; default-lease-time ${seconds};\nsubnet ${network}.0 netmask 255.255.255.0 { range ${first} ${last}; }`,
    },
    kea: { words: ["kea-dhcp4", "-c", conf], text: JSON.stringify({ Dhcp4: kea }) },
  }[kind];
}

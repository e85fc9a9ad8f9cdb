/**
 * Nodes of a lab that are emulated by QEMU, with a kernel that has IPVS. Each runs the lab's kubelet, and their cables
 * end at the lab's switch. They run inside the lab and end with it.
 */
import type { ChildProcess } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { KubeletOptions } from "../../sandbox/cluster/index.ts";
import type { Lab } from "../../sandbox/lab/index.ts";
import { cableOf, type LabNode, planTopology } from "../../sandbox/lab/topology.ts";
import { debianKernel, type GuestKernel } from "./debian-kernel.ts";
import { writeInitramfs } from "./initramfs.ts";

const checkout = join(import.meta.dirname, "../..");
const koffi = `node_modules/@koromix/koffi-linux-${process.arch}`;

/**
 * The programs that kubelet, speaker and kube-proxy call, in addition to those of busybox. Without ip6tables kube-proxy
 * does not handle IPv6 in the modes that need it, which saves minutes.
 */
const programs = [
  "env",
  "ip",
  "ipset",
  "iptables",
  "iptables-restore",
  "iptables-save",
  "modprobe",
  "nft",
  "setpriv",
  "sh",
  "unshare",
];

const node = ["node", "--disable-warning=ExperimentalWarning"];

/**
 * A web server that answers "hello", and runs the scripts that it receives. The lab's LAN has no route to other
 * networks.
 */
const webPort = 8081;
const takeScript = "#!/bin/sh\nprintf 'Content-Type: text/plain\\n\\n'\nexec sh 2>&1\n";

/** The timeout is long, because emulation is slow and the machine may be busy. */
const longestWaitMs = 300_000;

export class EmulatedNodes {
  readonly nodes: readonly LabNode[];
  readonly #lab: Lab;
  readonly #kernel: GuestKernel = debianKernel();
  readonly #directory: string;
  readonly #machines: ChildProcess[] = [];

  /** They follow the lab's own nodes. `kubeProxy` is the path of the program that runs as kube-proxy. */
  constructor(lab: Lab, names: readonly string[], kubeProxy: string) {
    const before = lab.topology.nodes.map(({ name }) => name);
    this.nodes = planTopology([...before, ...names]).nodes.slice(before.length);
    this.#lab = lab;
    this.#directory = join(lab.stateDir, "machines");
    mkdirSync(this.#directory);
    const xtables = "/usr/lib/x86_64-linux-gnu/xtables";
    writeInitramfs(join(this.#directory, "initramfs"), join(this.#directory, "draft"), {
      programs: [...programs, process.execPath],
      copies: {
        "/bin/busybox": "/bin/busybox",
        "/bin/kube-proxy": kubeProxy,
        "/lib/modules": join(this.#kernel.root, "lib/modules"),
        [xtables]: xtables,
        "/app/dist": join(checkout, "dist"),
        [`/app/${koffi}`]: join(checkout, koffi),
      },
      texts: {
        "/init": startScript,
        "/etc/protocols": "tcp 6\nudp 17\n", // ipset takes names, as kube-proxy gives them, only from here
        "/etc/kubeconfig": readFileSync(lab.kubeconfig, "utf8"),
        "/www/index.html": "hello\n",
        "/www/cgi-bin/run": takeScript,
        ...Object.fromEntries(
          this.nodes.map((node) => [`/nodes/${node.name}`, JSON.stringify(this.#kubelet(node))]),
        ),
      },
    });
  }

  #kubelet(labNode: LabNode): KubeletOptions {
    return {
      ...labNode,
      nodeName: labNode.name,
      apiServer: { host: this.#lab.topology.server.address, port: "6443" },
      ca: readFileSync(join(this.#lab.stateDir, "pki/ca.crt"), "utf8"),
      podsDirectory: "/pods",
      images: {
        "k8s.gcr.io/kube-proxy": ["kube-proxy"],
        "localhost/metallb-ts/speaker": [...node, "/app/dist/metallb.mjs", "speaker"],
      },
      hasOtherUsers: true,
      kubeconfig: "/etc/kubeconfig",
    };
  }

  /** Connects and starts the machines. Their nodes register when their kubelets run. */
  async start(): Promise<void> {
    for (const node of this.nodes) {
      const cable = cableOf(node.name);
      const plug = `ip tuntap add dev ${cable} mode tap; ip link set ${cable} master br-lan up`;
      await this.#lab.run("lan", ["sh", "-ec", plug]);
      const log = openSync(this.#console(node.name), "a");
      const machine = this.#lab.spawn("lan", this.#command(node), { stdio: ["ignore", log, log] });
      this.#machines.push(machine);
      closeSync(log);
    }
  }

  #console(name: string): string {
    return join(this.#directory, `${name}.log`);
  }

  #command({ name, mac, address }: LabNode): string[] {
    // The kernel passes parameters that it does not know to /init as variables.
    const variables = `node=${name} address=${address} router=${this.#lab.topology.server.address}`;
    const options = {
      // Emulated even if KVM is available, because inside a virtual machine KVM may freeze the guest.
      machine: "q35,accel=tcg",
      cpu: "max",
      m: "2048",
      kernel: this.#kernel.image,
      initrd: join(this.#directory, "initramfs"),
      append: `console=ttyS0 quiet panic=-1 mitigations=off no_timer_check ${variables}`,
      display: "none",
      serial: "stdio",
      netdev: `tap,id=lan,ifname=${cableOf(name)},script=no,downscript=no`,
      device: `virtio-net-pci,netdev=lan,mac=${mac},romfile=`,
    };
    const words = Object.entries(options).flatMap(([option, value]) => [`-${option}`, value]);
    return ["qemu-system-x86_64", "-nodefaults", "-no-user-config", "-no-reboot", ...words];
  }

  /** The output of a script on each node, or the reason why a node does not answer. */
  onEach(script: string): Promise<string[]> {
    return this.askEach(`${webPort}/cgi-bin/run`, "--data-binary", script);
  }

  /** The answer of each node to curl. `place` is a port and a path. */
  askEach(place: string, ...options: string[]): Promise<string[]> {
    const ask = async ({ address }: LabNode): Promise<string> => {
      const curl = ["curl", "-sS", "--max-time", "60", ...options, `http://${address}:${place}`];
      const { stdout, stderr } = await this.#lab.exec("lan", curl);
      return (stdout + stderr).trim();
    };
    return Promise.all(this.nodes.map(ask));
  }

  /**
   * Repeats a request until the answer fits. If a machine ends or the time is over, it throws with the output of the
   * consoles.
   */
  async until<T>(ask: () => Promise<T>, fits: (answer: T) => boolean): Promise<T> {
    const endMs = Date.now() + longestWaitMs;
    for (;;) {
      const answer = await ask();
      if (fits(answer)) return answer;
      const hasEnded = this.#machines.some(({ exitCode }) => exitCode !== null);
      if (hasEnded || Date.now() > endMs) {
        const why = hasEnded ? "a machine ended" : `not in ${longestWaitMs / 1000} s`;
        throw new Error(`${why}; the last answer was ${JSON.stringify(answer)}${this.#consoles()}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  }

  #consoles(): string {
    const tail = (name: string): string => readFileSync(this.#console(name), "utf8").slice(-2000);
    return this.nodes.map(({ name }) => `\n--- console of ${name}\n${tail(name)}`).join("");
  }
}

const startScript = `#!/bin/sh
export PATH=/bin:/busybox HOME=/
/bin/busybox mkdir /busybox
/bin/busybox --install -s /busybox
ln -s /bin /sbin # where the kernel looks for modprobe
ln -s /run /var/run
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
modprobe -a virtio_pci virtio_net nf_conntrack ip_vs
sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0
ip link set lo up
ip addr add $address/24 dev eth0
ip link set eth0 up
ip route add default via $router
httpd -h /www -p ${webPort}
echo "$node: the network is up after $(cut -d' ' -f1 /proc/uptime) s"
node --disable-warning=ExperimentalWarning /app/dist/kubelet.mjs /nodes/$node
echo "$node: the kubelet ended with $?"
poweroff -f
`;

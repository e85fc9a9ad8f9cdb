/** ufw and firewalld with their default policies, and only the rules of docs/guides/host-firewalls.md. */
import assert from "node:assert/strict";
import { it } from "node:test";
import type { Machine } from "../../tools/realkube/index.ts";
import { commandsOf } from "../cluster/manual.ts";
import { fetchDebianHost, mountDebianHost, onDebianHost } from "./debian-host.ts";
import { type Platform, workers } from "./platform.ts";
import { patiently, type Site } from "./site.ts";

interface Firewall {
  /** The heading of its commands. */
  readonly name: string;
  readonly proxyMode: string;
  readonly start: (machine: Machine) => Promise<unknown>;
  readonly reload: string;
}

function behind(firewall: Firewall): Platform {
  return {
    prepare() {
      fetchDebianHost();
      return { proxyFlags: [`--proxy-mode=${firewall.proxyMode}`] };
    },
    async boot(cluster, node) {
      const machine = cluster.machine(node);
      await mountDebianHost(machine);
      await firewall.start(machine);
      const commands = ["Your networks", firewall.name].flatMap((heading) =>
        commandsOf("guides/host-firewalls.md", heading),
      );
      // After a reboot the firewall has them from its files.
      await machine.run(
        onDebianHost(`[ ! -e /configured ] || exit 0\n${commands.join("")}touch /configured`),
      );
    },
    cases: (site) => firewallCases(site, firewall),
  };
}

function firewallCases(site: Site, { reload, proxyMode }: Firewall): void {
  const { cluster } = site;
  const machines = workers.map((node) => cluster.machine(node));
  /** kube-proxy listens on this port of all addresses. */
  const expectClosed = async (): Promise<void> => {
    for (const { address } of cluster.lab.topology.nodes)
      await assert.rejects(site.pages("client", `http://${address}:10256/healthz`, 1));
  };

  it("FWD-7: a reload of the firewall breaks no open connection", async () => {
    await expectClosed();
    const losses = await site.lossesDuring(async () => {
      for (const machine of machines) await machine.run(onDebianHost(reload));
      await site.balanced();
    });
    // Both firewalls drop new connections while they load their rules.
    assert.deepEqual(
      losses.filter(({ kind }) => kind === "open"),
      [],
    );
  });

  it("FWD-10, GW-7, PORT-10: all addresses are served again after nft flush ruleset on their owner", async () => {
    const machine = cluster.machine(await site.ownerOf("cluster"));
    await machine.run(onDebianHost(`nft flush ruleset\n${reload}`));
    await site.served();
    // Only in iptables mode does kube-proxy write its rules again by itself.
    if (proxyMode === "nftables") {
      await site.doctorFinds(/^DOC-46 .* has removed the nftables rules of kube-proxy/);
      await machine.kill("kube-proxy");
      await machine.start("kube-proxy");
    }
    await site.balanced();
    await expectClosed();
    await site.served();
    await site.doctorFinds();
  });
}

export const ufw = behind({
  name: "ufw",
  proxyMode: "iptables",
  start: (machine) =>
    machine.run(
      onDebianHost(`cp --update=none /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw/
        ufw --force enable`),
    ),
  reload: "ufw reload",
});

export const firewalld = behind({
  name: "firewalld",
  proxyMode: "nftables",
  async start(machine) {
    await machine.start(
      "firewalld",
      onDebianHost("dbus-daemon --system --fork; exec firewalld --nofork --nopid"),
    );
    await patiently(() => machine.run(onDebianHost("firewall-cmd --state")));
  },
  reload: "firewall-cmd --reload",
});

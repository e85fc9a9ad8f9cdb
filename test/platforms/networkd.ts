/** systemd-networkd manages the second interface. By default it deletes routes and routing rules that are not its own. */
import assert from "node:assert/strict";
import { it } from "node:test";
import type { Machine } from "../../tools/realkube/index.ts";
import { fetchDebianHost, mountDebianHost, onDebianHost } from "./debian-host.ts";
import { type Platform, workers } from "./platform.ts";
import { patiently } from "./site.ts";

/** Resolves when it has deleted a rule of ours, and so those of the speaker. */
async function startNetworkd(machine: Machine): Promise<void> {
  await machine.run(["ip", "rule", "add", "from", "198.51.100.77", "table", "77"]);
  await machine.start("networkd", onDebianHost("exec /usr/lib/systemd/systemd-networkd"));
  await patiently(async () => assert.doesNotMatch(await machine.run(["ip", "rule"]), /lookup 77/));
}

export const networkd: Platform = {
  prepare() {
    fetchDebianHost();
    return {};
  },
  async boot(cluster, node) {
    const machine = cluster.machine(node);
    const number = 10 + workers.indexOf(node);
    const settings = `[Match]\nName=eth1\n[Network]\nAddress=192.168.2.${number}/24\nAddress=fd00:2::${number}/64\nIPv6AcceptRA=no`;
    await mountDebianHost(machine);
    await machine.run(
      onDebianHost(
        `mkdir -p /run/systemd; echo '${settings}' >/etc/systemd/network/second.network`,
      ),
    );
    await startNetworkd(machine);
  },
  cases(site) {
    it("GW-7: connections by a gateway survive a restart of systemd-networkd", () =>
      site.losesNothing(async () => {
        for (const machine of workers.map((node) => site.cluster.machine(node))) {
          await machine.kill("networkd");
          await startNetworkd(machine);
        }
      }));
  },
};

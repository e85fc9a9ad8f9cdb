/** Debian's keepalived on the nodes of `startNodes`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { keepalivedCommand } from "../../tools/debian-keepalived.ts";
import { names, type startNodes } from "./control-plane-lan.ts";
import type { LineProgram } from "./line-program.ts";

type Nodes = Awaited<ReturnType<typeof startNodes>>;

/** Lines of its settings. */
export const keepalivedTimes = {
  usual: { vrrp: ["advert_int 1"], check: ["interval 3", "weight -2", "fall 10", "rise 2"] },
  tuned: {
    vrrp: ["version 3", "advert_int 0.1", "nopreempt"],
    check: ["interval 1", "fall 1", "rise 2"],
  },
};

/** The first node has the highest priority. */
export function startKeepalived(
  nodes: Nodes,
  name: string,
  address: string,
  { vrrp, check } = keepalivedTimes.usual,
): LineProgram {
  const file = join(nodes.directory, `${name}.conf`);
  const block = (head: string, ...lines: string[]): string =>
    [`${head} {`, ...lines, "}\n"].join("\n");
  const script = 'script "/usr/bin/curl -sfk -m2 -o /dev/null https://127.0.0.1:6443/readyz"';
  const instance = [
    "state BACKUP",
    "interface eth0",
    "virtual_router_id 51",
    `priority ${name === names[0] ? 101 : 100}`,
  ];
  const blocks = [
    block("global_defs", "script_user root"),
    block("vrrp_script api", script, ...check),
    block(
      "vrrp_instance api",
      ...instance,
      ...vrrp,
      block("virtual_ipaddress", address),
      block("track_script", "api"),
    ),
  ];
  writeFileSync(file, blocks.join(""));
  return nodes.startOn(name, ...keepalivedCommand(file));
}

/** The nodes that have the address, each with the program that set it: only a pod's expires. */
export async function holdersOf({ lab }: Nodes, address: string, among = names): Promise<string[]> {
  const each = among.map(async (name) => {
    const lines = await lab.run(name, ["ip", "-oneline", "address", "show", "to", address]);
    const holders = lines.split("\n").filter(Boolean);
    return holders.map(
      (line) => `${name} ${line.includes("valid_lft forever") ? "keepalived" : "pod"}`,
    );
  });
  return (await Promise.all(each)).flat();
}

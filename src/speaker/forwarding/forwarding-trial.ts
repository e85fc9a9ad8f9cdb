/** Finds out whether this node can forward segments, before an address moves to it (EVAC-9). */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Family,
  type IpAddress,
  type MacAddress,
  parseAddress,
} from "../../protocols/ip/index.ts";
import { type AddressAndPort, trialRules, trialTable } from "../../protocols/netfilter/index.ts";
import { CheckSocket, NftTable } from "../../platform/linux/index.ts";
import { ACK, encodeTcpPacket } from "../../protocols/tcp/index.ts";
import type { ForwardingObstacle } from "../../model/speaker-api/index.ts";

/** Addresses for documentation. */
const clients = { 4: parseAddress("198.51.100.254")!, 6: parseAddress("2001:db8:ffff::fe")! };
const [loopbackIndex, loopbackMac] = [1, "00:00:00:00:00:00" as MacAddress];
/** A firewall treats the addresses of a pool alike, so a sample will do. */
const maxTargets = 64;
/** The kernel mostly handles a packet of the loopback interface before `send` returns. */
const [maxLooks, lookMs] = [50, 10];

/** Undefined: the segments for these addresses would get to the neighbour's link. `name` is that of the trial's table. */
export async function tryForwarding(
  name: string,
  neighbor: IpAddress,
  targets: readonly AddressAndPort[],
): Promise<ForwardingObstacle | undefined> {
  const { family } = neighbor;
  const trial = { client: clients[family], seq: randomInt(2 ** 32), neighbor };
  const every = Math.ceil(targets.length / maxTargets);
  const sample = targets.filter((_, index) => index % every === 0);
  const table = new NftTable(trialTable(family, name), () => undefined);
  let socket: CheckSocket | undefined;
  try {
    // In two steps, to tell a kernel without `dup` from one without nftables.
    table.setRules(trialRules({ ...trial, neighbor: undefined }));
    const { failure } = table;
    if (failure !== undefined) return untried(failure.problem, failure.fix);
    table.setRules(trialRules(trial));
    if (table.failure !== undefined) return withoutDup(family);
    socket = new CheckSocket(family, () => undefined);
    for (const { ip, port } of sample) {
      const ends = {
        source: trial.client,
        sourcePort: 49_152,
        destination: ip,
        destinationPort: port,
      };
      socket.send(
        encodeTcpPacket({ ...ends, flags: ACK, seq: trial.seq, ack: 1 }),
        loopbackIndex,
        loopbackMac,
      );
    }
    for (let looks = 0; table.counted("arrived") < sample.length; looks++) {
      if (looks === maxLooks) return untried("its segments do not arrive by the interface lo");
      await sleep(lookMs);
    }
    const left = table.counted("left");
    return left < sample.length ? dropped(family, left === 0) : undefined;
  } catch (error) {
    return untried((error as Error).message);
  } finally {
    socket?.close();
    table.close();
  }
}

function withoutDup(family: Family): ForwardingObstacle {
  const option = `CONFIG_NFT_DUP_IPV${family}`;
  return {
    isCertain: true,
    problem: `the kernel lacks the statement dup of nftables (${option})`,
    fix: `load the module nft_dup_ipv${family}, or use a kernel with ${option}; Talos has none`,
  };
}

function dropped(family: Family, isCertain: boolean): ForwardingObstacle {
  const iptables = family === 4 ? "iptables" : "ip6tables";
  return {
    isCertain,
    problem: `the firewall drops forwarded segments${isCertain ? "" : " for some addresses"} in its output or postrouting chain`,
    fix: `accept untracked TCP packets there on all nodes: "ct state untracked meta l4proto tcp accept", or ${iptables} -I OUTPUT -p tcp -m conntrack --ctstate UNTRACKED -j ACCEPT`,
  };
}

function untried(
  why: string,
  fix = "watch an open connection while you evacuate a node that may lose it",
): ForwardingObstacle {
  return { isCertain: false, problem: `forwarding could not be tried: ${why}`, fix };
}

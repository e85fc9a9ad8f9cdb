/** The flags that `metallb manifest control-plane` passes on to the program of its pod. */
import { parseDuration } from "../../base/index.ts";
import type { Peer } from "../../model/config/index.ts";
import { quoted } from "../../model/kube/index.ts";
import {
  formatAddress,
  type IpAddress,
  isLinkLocal,
  isLoopback,
  isSameAddress,
  parseAddress,
  parsePrefix,
} from "../../protocols/ip/index.ts";
import { minFailoverMs } from "../../protocols/ring/detector/failover-times.ts";
import type { PodSettings } from "../../speaker/control-plane/settings.ts";
import { asnFlags, asnOf } from "../terminal/asn-flags.ts";
import type { CliValues } from "../terminal/command-line.ts";
import { UsageError } from "../terminal/verb-program.ts";

export const kubeadmKeyFile = "/etc/kubernetes/pki/sa.key";
const maxCheckPorts = 16;

export const podFlags = {
  address: {
    type: "string",
    multiple: true,
    value: "ADDRESS",
    help: "a free address, or one of each family",
  },
  interface: { type: "string", value: "NAME", help: "default: the one in the address's subnet" },
  nodes: {
    type: "string",
    multiple: true,
    value: "ADDRESSES",
    help: "the control plane nodes, if they are in several subnets or multicast is blocked",
  },
  "key-file": {
    type: "string",
    value: "PATH",
    help: `a secret file that is the same on all these nodes; default: ${kubeadmKeyFile}`,
  },
  "api-port": { type: "string", value: "PORT", help: "port of the API servers; default: 6443" },
  "check-port": {
    type: "string",
    multiple: true,
    value: "PORTS",
    help: "further ports that the owner must serve, such as RKE2's 9345",
  },
  "client-cert": {
    type: "string",
    value: "PATH",
    help: "for API servers that refuse anonymous requests; default with the token of k3s or RKE2: the kubelet's",
  },
  "client-key": { type: "string", value: "PATH", help: "its key; default: in the same file" },
  "failover-time": {
    type: "string",
    value: "DURATION",
    help: "how long the owner must be silent before the address moves; 250ms to 1m; default: 500ms",
  },
  "gossip-port": {
    type: "string",
    value: "PORT",
    help: "the pods use this port and the next; default: 7947",
  },
  "bgp-peer": {
    type: "string",
    multiple: true,
    value: "ADDRESS",
    help: "announce by BGP to this router, instead of by layer 2",
  },
  ...asnFlags,
  "bgp-source": {
    type: "string",
    value: "SUBNET",
    help: "connect from the node's address in this subnet",
  },
  "bgp-password-file": {
    type: "string",
    value: "PATH",
    help: "a file on the nodes with the TCP MD5 password",
  },
} as const;

export type PodFlags = CliValues<typeof podFlags>;

/** Throws `UsageError`. */
export function podSettings(flags: PodFlags, password = ""): PodSettings {
  const addresses = addressesOf(flags, "address").sort((a, b) => a.family - b.family);
  if (addresses.length === 0) throw new UsageError("give the control plane's address by --address");
  if (new Set(addresses.map(({ family }) => family)).size < addresses.length)
    throw new UsageError("--address: give one address, or one of each family");
  const [nodes, routers] = [addressesOf(flags, "nodes"), addressesOf(flags, "bgp-peer")];
  const used = [...nodes, ...routers].find((ip) =>
    addresses.some((address) => isSameAddress(address, ip)),
  );
  if (used)
    throw new UsageError(
      `--address ${formatAddress(used)} belongs to a node or router: choose a free one`,
    );
  if (flags.interface !== undefined && !/^[^\s/$]{1,15}$/.test(flags.interface))
    throw new UsageError(`--interface ${quoted(flags.interface)}: give a name such as eth0`);
  const gossipPort = portOf("gossip-port", flags["gossip-port"], 7947);
  if (gossipPort === 7945 || gossipPort === 7946)
    throw new UsageError(
      `--gossip-port ${gossipPort}: the speakers use 7946, so choose another one`,
    );
  const peers = peersOf(flags, routers, password).map((peer) => ({
    ...peer,
    dualStackAddressFamily: addresses.some(({ family }) =>
      routers.every((router) => router.family !== family),
    ),
  }));
  return {
    addresses,
    nodes,
    interface: flags.interface,
    apiPort: portOf("api-port", flags["api-port"], 6443),
    checkPorts: checkPortsOf(flags),
    clientCertificate: clientCertificateOf(flags),
    gossipPort,
    failoverMs: failoverMsOf(flags["failover-time"] ?? "500ms"),
    peers,
  };
}

function addressesOf(flags: PodFlags, name: "address" | "nodes" | "bgp-peer"): IpAddress[] {
  return flags[name]
    .flatMap((list) => list.split(","))
    .map((text) => {
      const ip = parseAddress(text.trim());
      if (ip !== undefined && isUnicast(ip)) return ip;
      throw new UsageError(
        `--${name} ${quoted(text)}: give a unicast IP address without port or prefix length, such as 192.168.1.200`,
      );
    });
}

function isUnicast(ip: IpAddress): boolean {
  const isMulticast = ip.family === 4 ? ip.value >> 24n >= 224n : ip.value >> 120n === 0xffn;
  return ip.value !== 0n && !isMulticast && !isLoopback(ip) && !isLinkLocal(ip);
}

function checkPortsOf(flags: PodFlags): number[] {
  const texts = flags["check-port"].flatMap((list) => list.split(","));
  if (texts.length > maxCheckPorts)
    throw new UsageError(
      `--check-port: ${texts.length} ports are too many; give at most ${maxCheckPorts}`,
    );
  return [...new Set(texts.map((text) => portOf("check-port", text.trim(), 9345)))];
}

/** k3s and RKE2 refuse anonymous requests. They keep the kubelet's certificate beside the directory of their token. */
function clientCertificateOf(flags: PodFlags): PodSettings["clientCertificate"] {
  const { "client-cert": cert, "client-key": key } = flags;
  if (cert !== undefined) return { cert, key: key ?? cert };
  if (key !== undefined) throw new UsageError("--client-key needs --client-cert PATH");
  const [, data] = /^(.*)\/server\/(?:node-)?token$/.exec(flags["key-file"] ?? "") ?? [];
  if (data === undefined) return undefined;
  return { cert: `${data}/agent/client-kubelet.crt`, key: `${data}/agent/client-kubelet.key` };
}

function failoverMsOf(text: string): number {
  const ms = Number(parseDuration(text)) / 1e6;
  if (ms >= minFailoverMs && ms <= 60_000) return ms;
  throw new UsageError(`--failover-time ${quoted(text)}: give a time from 250ms to 1m, such as 2s`);
}

function portOf(name: keyof PodFlags, given: string | undefined, usual: number): number {
  const text = given ?? String(usual);
  if (/^[1-9]\d*$/.test(text) && Number(text) < 65_535) return Number(text);
  throw new UsageError(`--${name} ${quoted(text)}: give a port such as ${usual}`);
}

function peersOf(flags: PodFlags, routers: readonly IpAddress[], password: string): Peer[] {
  const stray = (["peer-asn", "my-asn", "bgp-source", "bgp-password-file"] as const).find(
    (name) => flags[name] !== undefined,
  );
  if (routers.length === 0 && stray) throw new UsageError(`--${stray} needs --bgp-peer ADDRESS`);
  const source = flags["bgp-source"];
  const subnet = parsePrefix(source ?? "");
  if (source !== undefined && subnet === undefined)
    throw new UsageError(`--bgp-source ${quoted(source)}: give a subnet such as 192.168.2.0/24`);
  return routers.map((address) => ({
    name: formatAddress(address),
    address,
    port: 179,
    localAsn: asnOf(flags, "my-asn"),
    peerAsn: asnOf(flags, "peer-asn"),
    holdTimeSeconds: 30,
    connectTimeSeconds: 2,
    nodeSelectors: [],
    password,
    ebgpMultiHop: false,
    ...(subnet?.family === address.family && { source: { subnet } }),
  }));
}

/**
 * Runs on the lab's LAN, as `cluster-dns.ts KUBECONFIG ADDRESS`: tells pods the addresses of Services, which Kubernetes' tests ask for
 * by their names. A cluster has CoreDNS for that; this knows nothing but Services.
 */
import { createSocket } from "node:dgram";
import { addressBytes, parseAddress } from "../../src/protocols/ip/index.ts";
import { hasStatus, KubeClient } from "../../src/platform/kube/index.ts";

const services = { group: "", version: "v1", plural: "services" };
const headerLength = 12;
/** Record types by the length of their addresses. */
const recordTypes = new Map([
  [4, 1],
  [16, 28],
]);

interface Request {
  name: string;
  type: number;
  /** The end of the name in the packet. */
  end: number;
}

function requestIn(query: Buffer): Request {
  const labels: string[] = [];
  let at = headerLength;
  for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
    labels.push(query.toString("latin1", at, at + length));
    at += length;
  }
  return { name: labels.join(".").toLowerCase(), type: query.readUInt16BE(at), end: at + 4 };
}

/** The answer to a packet with one request. `addressesOf` returns undefined for a name that does not exist. */
export async function answerTo(
  query: Buffer,
  addressesOf: (name: string) => Promise<readonly string[] | undefined>,
): Promise<Buffer> {
  const { name, type, end } = requestIn(query);
  const addresses = await addressesOf(name);
  const records = (addresses ?? []).flatMap((text) => {
    const address = parseAddress(text);
    const bytes = address === undefined ? new Uint8Array() : addressBytes(address);
    if (recordTypes.get(bytes.length) !== type) return [];
    const record = Buffer.alloc(12);
    record.writeUInt16BE(0xc000 + headerLength); // the requested name
    record.writeUInt16BE(type, 2);
    record.writeUInt16BE(1, 4); // class: Internet
    record.writeUInt32BE(5, 6); // seconds to keep it
    record.writeUInt16BE(bytes.length, 10);
    return [record, bytes];
  });
  const header = Buffer.alloc(headerLength);
  query.copy(header, 0, 0, 2);
  header.writeUInt16BE(addresses === undefined ? 0x8583 : 0x8580, 2); // an answer; 3: no such name
  header.writeUInt16BE(1, 4);
  header.writeUInt16BE(records.length / 2, 6);
  return Buffer.concat([header, query.subarray(headerLength, end), ...records]);
}

/** The addresses of NAME.NAMESPACE.svc.cluster.local. */
async function serviceAddresses(client: KubeClient, name: string): Promise<string[] | undefined> {
  const [, service, namespace] = /^([^.]+)\.([^.]+)\.svc\.cluster\.local$/.exec(name) ?? [];
  if (service === undefined || namespace === undefined) return undefined;
  try {
    const found = await client.get<{ spec: { clusterIPs?: string[] } }>(
      { ...services, namespace },
      service,
    );
    return found.spec.clusterIPs ?? [];
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

if (import.meta.main) {
  const [kubeconfig = "", address] = process.argv.slice(2);
  const client = KubeClient.fromEnvironment({ kubeconfig, env: {} });
  const socket = createSocket("udp4");
  socket.on("message", async (query, from) => {
    const answer = await answerTo(query, (name) => serviceAddresses(client, name));
    socket.send(answer, from.port, from.address);
  });
  socket.bind(53, address);
}

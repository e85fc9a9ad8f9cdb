/**
 * The contender `bare-node`: the least that any controller or speaker does in Node, as the floor for `idle` and `rest`.
 * It lists and watches Nodes and Services over one connection, and is then ready. With an address for gossip it also sends
 * five encrypted heartbeats a second to each other node, as fast failover does in a ring of three.
 */
const { createCipheriv, createDecipheriv, randomBytes } = require("node:crypto");
const { readFileSync } = require("node:fs");

const { env } = process;
const account = "/var/run/secrets/kubernetes.io/serviceaccount";
const authorization = `Bearer ${readFileSync(`${account}/token`, "utf8")}`;
const origin = `https://${env.KUBERNETES_SERVICE_HOST}:${env.KUBERNETES_SERVICE_PORT}`;
const session = require("node:http2").connect(origin, { ca: readFileSync(`${account}/ca.crt`) });

const [gossipPort, beatMs, beatBytes] = [7946, 200, 40];
const key = Buffer.alloc(32);

async function listAndWatch(plural) {
  const get = (query) => session.request({ ":path": `/api/v1/${plural}${query}`, authorization });
  const { items, metadata } = JSON.parse(Buffer.concat(await get("").toArray()).toString());
  get(`?watch=true&resourceVersion=${metadata.resourceVersion}`).resume();
  return items;
}

function seal(bytes) {
  const nonce = randomBytes(12);
  const cipher = createCipheriv("aes-256-gcm", key, nonce);
  return Buffer.concat([nonce, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
}

function unseal(packet) {
  const cipher = createDecipheriv("aes-256-gcm", key, packet.subarray(0, 12));
  cipher.setAuthTag(packet.subarray(-16));
  return Buffer.concat([cipher.update(packet.subarray(12, -16)), cipher.final()]);
}

function sendHeartbeats(nodes, own) {
  const socket = require("node:dgram").createSocket("udp4").on("message", unseal);
  socket.bind(gossipPort, own);
  const addresses = nodes.flatMap(({ status }) => status.addresses?.[0].address ?? []);
  const others = addresses.filter((address) => address !== own);
  setInterval(() => {
    for (const other of others) socket.send(seal(Buffer.alloc(beatBytes)), gossipPort, other);
  }, beatMs);
  // The rig waits for these lines.
  for (const { metadata } of nodes) {
    const line = { "node name": metadata.name, msg: "node event - forcing sync" };
    process.stdout.write(`${JSON.stringify(line)}\n`);
  }
}

async function main() {
  const [nodes] = await Promise.all(["nodes", "services"].map(listAndWatch));
  if (env.METALLB_ML_BIND_ADDR) sendHeartbeats(nodes, env.METALLB_ML_BIND_ADDR);
  const server = require("node:http").createServer((_, response) => response.end("ok"));
  server.listen(17_472, "127.0.0.1");
}

void main();

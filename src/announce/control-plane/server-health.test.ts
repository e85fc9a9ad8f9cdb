import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseAddress } from "../../protocols/ip/index.ts";
import { patienceMs } from "./patience.ts";
import { parseReport } from "./pod-report.ts";
import { NodeHealth, type ServerCheck } from "./server-health.ts";
import { boundElsewhere, connectionsTo, EtcdConnections, parseTcpSockets } from "./tcp-sockets.ts";

const certificate = { fromMs: 5000, toMs: 9000, hasAddress: true };
const answer = { kind: "answer", status: 200, body: "ok", dateMs: 7000, certificate } as const;

/** Each call checks for so long, and returns the state and the faults. */
function node(): (ms: number, check?: Partial<ServerCheck>, isMissed?: boolean) => string {
  const health = new NodeHealth();
  let nowMs = 0;
  return (ms, check, isMissed = false) => {
    for (const endMs = nowMs + ms; nowMs < endMs;)
      health.update({ answer, ...check }, isMissed, (nowMs += 1000));
    return [health.state, ...health.faults].join(" ");
  };
}

describe("the health of a control plane node", () => {
  it("CP-11, CP-18: each answer has its state and faults", () => {
    for (const [check, expected] of [
      [{}, "ready"],
      [{ answer: { kind: "refused" } }, "down"],
      [{ answer: { kind: "silent" } }, "unready"],
      [{ answer: { ...answer, status: 500, body: "[-]etcd failed" } }, "unready"],
      [{ answer: { ...answer, status: 500, body: "[-]shutdown failed" } }, "down"],
      [{ answer: { ...answer, status: 401 } }, "ready blind"],
      [{ answer: { ...answer, status: 403 }, reachesEtcd: false }, "ready blind"],
      [{ answer: { ...answer, dateMs: 10_000 } }, "ready expired"],
      [{ answer: { ...answer, dateMs: 3000 } }, "ready expired"],
      [{ answer: { ...answer, dateMs: 4000 } }, "ready"],
      [
        { answer: { ...answer, certificate: { ...certificate, hasAddress: false } } },
        "ready unnamed",
      ],
      [{ closedPorts: [9345] }, "ready port"],
      [{ boundTo: "192.0.2.1" }, "ready address"],
      [{ boundTo: "192.0.2.1", servesAddress: true }, "ready"],
    ] as const)
      assert.equal(node()(1000, check), expected, JSON.stringify(check));
  });

  it("CP-18: another CA than that of most members is a fault, until a member shares it or it changes", () => {
    const health = new NodeHealth();
    const isOdd = (issuer: string, ...others: (string | undefined)[]): boolean => {
      health.update(
        { answer: { ...answer, certificate: { ...certificate, issuer } } },
        false,
        0,
        others,
      );
      return health.faults.includes("issuer");
    };
    const before = [
      isOdd("x", "a"),
      isOdd("x", "a", "b"),
      isOdd("x", "a", "a", "x"),
      isOdd("x", undefined, undefined),
    ];
    assert.deepEqual(before, [false, false, false, false]);
    assert.deepEqual(
      [isOdd("x", "a", "a"), isOdd("x", "a"), isOdd("a", "a"), isOdd("x", "a")],
      [true, true, false, false],
    );
  });

  it("CP-12: a node whose address failed earlier replaces an unready owner, and one that is known to fail does not", () => {
    const waits = ["doubted", "address", "expired"].map((fault) =>
      patienceMs(parseReport("unready,1,faults="), parseReport(`ready,,faults=${fault}`)),
    );
    assert.deepEqual(waits, [5000, undefined, undefined]);
  });

  it("CP-18: connections to etcd are lost when most are stuck, though a few unused ones stay open", () => {
    const etcd = new EtcdConnections();
    const socket = { local: parseAddress("192.0.2.1")!, localPort: 1, remotePort: 2379, state: 1 };
    const some = (count: number, unacknowledged: number) =>
      Array.from({ length: count }, () => ({ ...socket, unacknowledged }));
    // As a real API server shows them after a blackhole route, and after its removal.
    const samples = [
      [65, 0],
      [62, 3],
      [7, 58],
      [5, 2],
      [5, 0],
      [65, 0],
      [5, 0],
      [0, 0],
    ] as const;
    const work = samples.map(([working, stuck]) =>
      etcd.review([...some(working, 0), ...some(stuck, 17)]),
    );
    assert.deepEqual(work, [true, true, false, false, false, true, true, false]);
  });

  it("CP-18: a blind node is unready when it has lost its connections to etcd", () => {
    const is = node();
    assert.deepEqual(
      [true, false].map((reachesEtcd) =>
        is(1000, { answer: { ...answer, status: 401 }, reachesEtcd }),
      ),
      ["ready blind", "unready unsteady blind"],
    );
  });

  it("CP-11: a server that forbids /readyz as it starts is unready, unless it always does", () => {
    const is = node();
    const [closed, forbids] = [
      { answer: { kind: "refused" } },
      { answer: { ...answer, status: 403 } },
    ] as const;
    assert.deepEqual(
      [is(1000, closed), is(39_000, forbids), is(1000), is(31_000)],
      ["down", "unready", "ready", "ready"],
    );
    is(1000, closed);
    assert.match(is(40_000, forbids), /^ready .*blind/);
    is(1000, closed);
    assert.match(is(1000, forbids), /^ready .*blind/);
  });

  it("CP-18: no doubt remains when a server that was bound to another address is repaired", () => {
    const is = node();
    assert.deepEqual(
      [is(5000, { servesAddress: false, boundTo: "192.0.2.1" }), is(1000)],
      ["ready address", "ready"],
    );
  });

  it("CP-18: a certificate counts while the server is silent, and a lapse for 30 s", () => {
    const is = node();
    is(1000, { answer: { ...answer, dateMs: 10_000 } });
    assert.deepEqual(
      [is(1000, { answer: { kind: "silent" } }), is(30_000), is(1000)],
      ["unready unsteady expired", "ready unsteady", "ready"],
    );
  });

  it("CP-18: a restarted pod doubts an address that has never worked for it", () => {
    assert.equal(node()(3000, { servesAddress: false }), "ready doubted");
  });

  it("CP-18: a doubt outlasts witnesses that turn to the next owner first", () => {
    const health = new NodeHealth();
    for (const atMs of [0, 2000, 2400])
      health.update({ answer, servesAddress: true }, atMs <= 2000, atMs);
    assert.deepEqual(health.faults, ["doubted"]);
  });

  it("CP-18: an address that failed for 2 s is doubted for a minute, and then for twice as long", () => {
    const is = node();
    is(1000);
    assert.deepEqual(
      [
        is(1000, { servesAddress: false }),
        is(1000, { servesAddress: false }),
        is(59_000),
        is(1000),
      ],
      ["ready", "ready doubted", "ready doubted", "ready"],
    );
    is(2000, { servesAddress: true }, true);
    assert.deepEqual([is(119_000), is(1000)], ["ready doubted", "ready"]);
  });
});

const v4 = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 010200C0:192B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 31337 1 0000000000000000 100 0 0 10 0
   1: 0100007F:C1A2 0100007F:094B 01 0000002E:00000000 01:00000014 00000003     0        0 31338 2 0000000000000000 20 4 30 10 -1
1002: C80200C0:192B 070200C0:D431 06 00000000:00000000 03:00000F2C 00000000     0        0 0 3 0000000000000000
`;
const v6 = `  sl  local_address                         remote_address                        st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000000000000000000000000000:2481 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 31339 1 0000000000000000 100 0 0 10 0
   1: 0000000000000000FFFF0000C80200C0:192B 0000000000000000FFFF0000070200C0:D432 01 00000000:00000000 02:000005DC 00000000     0        0 31340 2 0000000000000000 20 4 30 10 -1
   2: B80D0120000000000000000000020000:192B B80D0120000000000000000007000000:D433 08 00000000:00000000 00:00000000 00000000     0        0 31341 1 0000000000000000 20 4 30 10 -1
`;

describe("the TCP sockets of a control plane node", () => {
  const sockets = parseTcpSockets(v4 + v6);
  const [own, four, six] = ["192.0.2.1", "192.0.2.200", "2001:db8::200"].map((text) =>
    parseAddress(text)!,
  );

  it("CP-18: a port is bound elsewhere unless it is open for each address, or for none", () => {
    assert.deepEqual(
      [
        boundElsewhere(sockets, 6443, [own!, four!]),
        boundElsewhere(sockets, 6443, [own!]),
        boundElsewhere(sockets, 9345, [four!, six!]),
        boundElsewhere(sockets, 443, [four!]),
        boundElsewhere(parseTcpSockets(v4.replace("010200C0", "00000000")), 6443, [four!, six!]),
      ],
      ["192.0.2.1", undefined, undefined, undefined, "0.0.0.0"],
    );
  });

  it("CP-18: a connection to etcd works only if all that was sent is acknowledged", () => {
    const acknowledged = parseTcpSockets(v4.replace("0000002E", "00000000"));
    assert.deepEqual(
      [sockets, acknowledged].map((some) => new EtcdConnections().review(some)),
      [false, true],
    );
  });

  it("CP-22: the connections on which the node may still send count, in both families", () => {
    assert.deepEqual(
      [[four!], [six!], [own!]].map((addresses) => connectionsTo(sockets, addresses)),
      [1, 1, 0],
    );
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  type ElectionEvent,
  electionProblems,
  OwnerElection,
  podTimes,
  type ServerCheck,
  shownMembers,
} from "./index.ts";

const certificate = { fromMs: 5000, toMs: 9000, from: "May 1", to: "May 9", hasAddress: true };
const answer = { kind: "answer", status: 200, body: "ok", dateMs: 7000, certificate } as const;
const mac = "02:00:00:00:00:09";

const checked = (check: Partial<ServerCheck> = {}): ElectionEvent => ({
  kind: "checked",
  check: { answer, ...check },
  isReachable: true,
});
const sees = (reports: Record<string, string>): ElectionEvent => ({
  kind: "members",
  reports: new Map(Object.entries(reports)),
});
const [ready, silent] = [checked(), checked({ answer: { kind: "silent" } })];
const refusal = checked({ answer: { ...answer, status: 401 }, reachesEtcd: true });
const unnamed = checked({
  answer: { ...answer, certificate: { ...certificate, hasAddress: false } },
});
const owned = sees({ a: `ready,1,faults=,macs=${mac}` });
const sighted: ElectionEvent = { kind: "sighted", mac, isForOwnAddress: false };
const missed: ElectionEvent = { kind: "witnessed", owner: "a", isReached: false };
const free: ElectionEvent = { kind: "probed", port: "silent" };

/** The events come a second after each other. */
function after(events: readonly ElectionEvent[]): OwnerElection {
  const election = new OwnerElection({
    self: "b",
    isInherited: false,
    isRouted: false,
    probeMs: 150,
  });
  for (const [at, event] of [ready, ready, ready, ...events].entries())
    election.handle(event, at * 1000);
  return election;
}

function problemsAfter(
  events: readonly ElectionEvent[],
  credentials?: { path: string; error?: string },
): string {
  const settings = { addresses: "192.0.2.200", apiPort: 6443, gossipPort: 7947, credentials };
  return electionProblems(after(events), settings)
    .map(({ code, message, fix }) => `${code}: ${message}: ${fix}`)
    .join("\n");
}

describe("the problems of a control plane pod", () => {
  it("CP-24: each is named once, with its fix", () => {
    const boundTo = "192.0.2.2";
    const lost = checked({ servesAddress: false });
    const cases: readonly (readonly [readonly ElectionEvent[], RegExp])[] = [
      [[owned], /^$/],
      [[silent, ready, silent, ready], /^$/],
      [[unnamed], /^$/],
      [[checked({ answer: { kind: "refused" } })], /^server-down: .* port 6443 .*--api-port$/],
      [[checked({ answer: { kind: "refused" }, boundTo })], /^address-not-served: .*2\.2: .*$/],
      [[checked({ boundTo })], /^address-not-served: .* only on 192.0.2.2: .*bind-address$/],
      [
        [checked({ answer: { ...answer, status: 500, body: "[-]shutdown" } })],
        /^server-down: .*shuts down.*$/,
      ],
      [[silent], /^server-unready: .* no HTTPS answer .*$/],
      [
        [checked({ answer: { ...answer, status: 500, body: "[+]log ok\n[-]etcd \u001B" } })],
        /^server-unready: .* 500 \(etcd\): .*$/,
      ],
      [
        [refusal, checked({ answer: { ...answer, status: 401 }, reachesEtcd: false })],
        /^server-unready: .* connections to etcd.*\nno-credentials: /,
      ],
      [[silent, ready, silent, ready, silent, ready], /^server-unready: .* only at times: .*$/],
      [
        [checked({ answer: { ...answer, dateMs: 10_000 } })],
        /^certificate: .* expired on May 9: renew.*$/,
      ],
      [
        [checked({ answer: { ...answer, dateMs: 0 } })],
        /^certificate: .* only from May 1: .*clock$/,
      ],
      [[owned, unnamed], /^certificate: .* lacks 192.0.2.200, unlike that of node a: .*$/],
      [[checked({ closedPorts: [9345] })], /^port-closed: port 9345 .*--check-port$/],
      [[free, lost, lost], /^address-not-served: connections to 192.0.2.200 failed .*firewalls.*$/],
      [[owned, missed, missed], /^owner-unreachable: .* node a has: .*port 6443.*$/],
      [[sighted, free], /^address-in-use: .*MAC address 02:00:00:00:00:09.*7947 and 7948.*$/],
      [[free, owned, sees({}), { kind: "probed", port: "open" }], /^owner-without-pod: node a .*$/],
      [[free, sighted], /^second-holder: the machine with MAC address 02:.*$/],
      [[owned, free, sees({}), free, sighted], /^second-holder: node a .*: wait until .*$/],
      [[refusal], /^no-credentials: .* anonymous .*--client-cert.*$/],
    ];
    for (const [events, expected] of cases) assert.match(problemsAfter(events), expected);
  });

  it("CP-24: a client certificate that is refused or unusable is named", () => {
    assert.match(problemsAfter([refusal], { path: "/a.pem" }), /refuses the certificate \/a.pem/);
    assert.match(
      problemsAfter([refusal], { path: "/a.pem", error: "ENOENT" }),
      /a.pem cannot be used \(ENOENT\)/,
    );
  });

  it("CP-18: a certificate without the address is shown only beside one with it", () => {
    const faults = (a: string): unknown =>
      shownMembers(after([sees({ a }), unnamed]).members).at(-1)?.faults;
    assert.deepEqual(["ready,1,faults=", "ready,1,faults=unnamed", "ready,1"].map(faults), [
      ["unnamed"],
      undefined,
      undefined,
    ]);
  });
});

describe("the times of a control plane pod", () => {
  it("CP-23: ring and probe together wait for the failover time, and a short one speeds up the checks", () => {
    for (const failoverMs of [250, 500, 5000]) {
      const { heartbeatMs, silenceMs, probeMs, checkMs } = podTimes(failoverMs);
      assert.equal(silenceMs - heartbeatMs / 2 + probeMs, failoverMs);
      assert.ok(silenceMs >= 2 * heartbeatMs, "one lost heartbeat is no silence");
      assert.equal(checkMs < 400, failoverMs < 500);
    }
  });
});

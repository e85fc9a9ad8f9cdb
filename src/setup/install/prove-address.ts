/** Shows from the workstation that addresses work, and says what it could not show (SETUP-11, SETUP-19). */
import { counted, firstFew } from "../../base/index.ts";
import { ingressAddresses, objectKey, resourceOf, type Service } from "../../model/kube/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import { pollUntil, UnfinishedError } from "./dialogue.ts";
import { machinesText } from "./pool/find-machines.ts";
import { type AddressTestResult, testAddress } from "./pool/test-address.ts";
import { readProbeFindings, requireUsedPool } from "./pool/probe-findings.ts";
import { findObject, proofServiceName } from "./release-objects.ts";
import { listAgain, listObjects, removeObject } from "./requests.ts";
import { step, type Steps, together } from "./steps.ts";
import type { InstallRun } from "./write-release.ts";

/** That of an interrupted run, which may hold the address that a Service waits for. */
export function* removeLeftProof({ survey }: InstallRun): Steps {
  const left = findObject(survey.existing, "Service", proofServiceName);
  if (left) yield* removeObject(left);
}

/** Returns the last line. Throws `UnfinishedError` if the result is wrong, and not merely out of sight. */
export function* proveInstall(run: InstallRun): Steps<string> {
  const { proof } = run.plan;
  yield* checkFormerAddresses(run);
  const waiting = yield* untilServed(run);
  const results: AddressTestResult[] = [];
  for (const test of proof.tests) {
    const { pool, family } = test;
    if (results.some((result) => result.pool === pool && result.family === family)) continue;
    // Only the server knows whether it has two leases left.
    if (pool.dhcp && waiting.length > 0) {
      const untested = `the pool ${pool.name}, as Services wait for an address: ${firstFew(waiting)}`;
      results.push({ pool, family, untested });
    } else results.push(yield* testAddress(run, test));
  }
  yield* nameMachines(run, results, waiting);
  const answered = results.flatMap(({ address, untested }) =>
    address && !untested ? address : [],
  );
  const seen = `test Service got ${answered.join(", then ")}, and answered this machine.`;
  const untested = new Set([...results.flatMap((it) => it.untested ?? []), ...proof.untested]);
  if (untested.size === 0) return `It works: a ${seen}`;
  if (answered.length > 0) yield* step("say", `A ${seen}`);
  return `not verified: ${[...untested].join("; and ")}`;
}

/** The controller repeats a probe for 5 s. */
const servedWithinMs = 15_000;

/** Services that wait come first, as machines may have more addresses than the plan knows. Returns those that still wait. */
function* untilServed({ survey, plan, timeoutMs }: InstallRun): Steps<readonly string[]> {
  const isWaiting = (service: Service): boolean => {
    const { ips = [], pool, dhcp } = plan.outlook.services[objectKey(service.metadata)] ?? {};
    return Boolean((pool && ips.length > 0) || dhcp) && ingressAddresses(service).length === 0;
  };
  let waiting = [...survey.facts.view.services.values()].filter(isWaiting);
  if (waiting.length === 0) return [];
  yield* pollUntil(Math.min(timeoutMs, servedWithinMs), function* () {
    waiting = (yield* listAgain<Service>(resourceOf("Service"))).filter(isWaiting);
    return { isDone: waiting.length === 0, progress: "" };
  });
  const keys = waiting.map(({ metadata }) => objectKey(metadata));
  if (keys.length > 0) yield* step("say", `warning: still without an address: ${firstFew(keys)}`);
  return keys;
}

/** Also those that a waiting Service has met, which may be why there was no test. */
function* nameMachines(
  run: InstallRun,
  results: readonly AddressTestResult[],
  waiting: readonly string[],
): Steps {
  for (const pool of run.plan.proof.config?.pools.values() ?? []) {
    if (!pool.probe) continue;
    const { machines } = yield* readProbeFindings(run, pool);
    if (machines.length === 0) continue;
    const isDenied = waiting.some((key) => run.plan.outlook.services[key]?.pool === pool.name);
    const isTested = results.some((result) => result.pool === pool);
    if (isDenied && !isTested) yield* requireUsedPool(run, pool, machines);
    yield* step(
      "say",
      `The pool ${pool.name} skips what other machines use: ${machinesText(machines)}`,
    );
  }
}

function* checkFormerAddresses({ survey, plan }: InstallRun): Steps {
  const services = yield* listObjects<Service>("Service");
  const textsOf = (service: Service | undefined): string[] =>
    service ? ingressAddresses(service).map(formatAddress) : [];
  const served = services.flatMap((service) => {
    const key = objectKey(service.metadata);
    const { ips = [], pool } = plan.outlook.services[key] ?? {};
    const [address] = textsOf(survey.facts.view.services.get(key)).filter((ip) => ips.includes(ip));
    return pool && address ? { key, address, service } : [];
  });
  const lost = served.filter(({ address, service }) => !textsOf(service).includes(address));
  if (lost.length > 0) {
    const names = firstFew(lost.map(({ key, address }) => `${key} (${address})`));
    throw new UnfinishedError(
      `these Services no longer have their address: ${names}`,
      "fix: metallb explain service NAME -n NAMESPACE shows why",
    );
  }
  if (served.length === 0) return;
  yield* step(
    "say",
    `${counted(served.length, "Service has its address", "Services have their addresses")} as before.`,
  );
  const tried = served.flatMap(({ key, address, service }) => {
    const port = service.spec.ports?.find(({ protocol = "TCP" }) => protocol === "TCP")?.port;
    return port === undefined ? [] : { key, address, port };
  });
  const lines = tried.slice(0, 3).map(function* ({ key, address, port }) {
    return (yield* step("connect", address, port)) === undefined
      ? `  not verified: ${key} accepts no connection from this machine at ${address}, port ${port}`
      : `  ${key} accepts connections from this machine at ${address}, port ${port}`;
  });
  yield* step("say", ...(yield* together(lines)));
}

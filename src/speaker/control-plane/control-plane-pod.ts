/** Connects the election of the control plane's address to the ring, the API server and the network. */
import {
  type ElectionCommand,
  type ElectionEvent,
  electionProblems,
  foreignAddress,
  canServe,
  macsOf,
  type MoveOutcome,
  OwnerElection,
  type Placement,
  podTimes,
  shownMembers,
  termAt,
} from "../../announce/control-plane/index.ts";
import type {
  ControlPlaneMove,
  ControlPlaneProblem,
  ControlPlaneStatus,
} from "../../model/speaker-api/index.ts";
import {
  atMostEvery,
  type Logger,
  monotonicMs,
  NamedTimers,
} from "../../platform/process/index.ts";
import { formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { AddressAnnouncer } from "./address-announcer.ts";
import { PodKeys } from "./pod-keys.ts";
import { PodRing } from "./pod-ring.ts";
import { probeAddresses, NodeChecks } from "./server-check.ts";
import type { PodSettings } from "./settings.ts";

export interface PodOptions extends PodSettings {
  readonly name: string;
  readonly key: Uint8Array;
  /** The key of the file as it is now. Undefined: the file is unusable. */
  readonly readKey: () => Uint8Array | undefined;
  readonly logger: Logger;
}

type CommandOf<Kind> = Extract<ElectionCommand, { kind: Kind }>;

const keysMs = 1000;
const countMs = 1000;
const unchecked = {
  code: "starting",
  message: "the API server is not checked yet",
  fix: "wait a moment",
};

export class ControlPlanePod {
  /** The node's address, by which the others know this pod. */
  readonly own: string;
  takeovers = 0;
  readonly #options: PodOptions;
  readonly #election: OwnerElection;
  readonly #address: AddressAnnouncer;
  readonly #keys: PodKeys;
  readonly #ring: PodRing;
  readonly #checks: NodeChecks;
  readonly #timers = new NamedTimers<"check" | "keys">((name) =>
    name === "keys" ? this.#reviewKeys() : void this.#check(),
  );
  /** The events that commands cause wait until all commands before them have run. */
  readonly #events: ElectionEvent[] = [];
  #foreign: ControlPlaneProblem | undefined;
  #move: PromiseWithResolvers<MoveOutcome> | undefined;
  #countedMs = -Infinity;
  #isOwner: boolean;
  #hasChecked = false;
  #isClosed = false;

  constructor(options: PodOptions, placement: Placement, interfaces: readonly NetworkInterface[]) {
    const { name, logger, peers } = options;
    const times = podTimes(options.failoverMs);
    this.own = formatAddress(placement.own);
    this.#options = options;
    this.#checks = new NodeChecks(
      options,
      placement.own,
      atMostEvery(60_000, (error: Error) => {
        const msg = "this pod cannot ask its node's API server, which so counts as unready";
        logger.warn({ op: "controlPlane", error, msg });
      }),
    );
    this.#address = new AddressAnnouncer({
      ...options,
      interfaces,
      onSighted: (mac, isForOwnAddress) => this.#handle({ kind: "sighted", mac, isForOwnAddress }),
    });
    this.#keys = new PodKeys(options.key, options.readKey);
    this.#ring = new PodRing({
      ...options,
      times,
      placement,
      keys: this.#keys,
      onMembers: (reports) => this.#handle({ kind: "members", reports }),
      onStrangers: (strangers) => this.#handle({ kind: "strangers", strangers }),
    });
    this.#address.setInterfaces(interfaces, placement);
    const isInherited = (this.#isOwner = this.#address.isOnNode);
    if (isInherited) this.#address.setTerm(0);
    this.#election = new OwnerElection({
      ...times,
      self: name,
      isInherited,
      isRouted: peers.length > 0,
      firstTerm: peers.length > 0 ? termAt(Date.now()) : 0,
    });
  }

  get canServe(): boolean {
    return canServe(this.#election.self);
  }

  /** The likely cause of the others first. */
  get problems(): ControlPlaneProblem[] {
    if (!this.#hasChecked) return [unchecked];
    const { addresses, clientCertificate } = this.#options;
    const credentials = clientCertificate && {
      path: clientCertificate.cert,
      error: this.#checks.credentialsError,
    };
    const settings = {
      ...this.#options,
      addresses: addresses.map(formatAddress).join(" and "),
      credentials,
    };
    return [
      this.#foreign ?? [],
      this.#address.problem ?? [],
      this.#ring.problems,
      this.#keys.problems,
      electionProblems(this.#election, settings),
    ].flat();
  }

  status(): Pick<ControlPlaneStatus, "owner" | "members"> {
    const members = shownMembers(this.#election.members);
    return { owner: this.#election.owner?.name, members };
  }

  /** The first report is a true one, or a restart of this pod would move the address. */
  async start(): Promise<void> {
    this.#handle({ kind: "key", digest: this.#keys.digest });
    this.#timers.set("keys", keysMs);
    await this.#check();
    await this.#ring.start();
  }

  setInterfaces(interfaces: readonly NetworkInterface[], placement: Placement | undefined): void {
    this.#address.setInterfaces(interfaces, placement);
    this.#ring.setInterfaces(interfaces);
    this.#foreign = foreignAddress(this.#options.addresses, interfaces);
    if (placement === undefined) return;
    const addresses = [...new Set([this.own, ...placement.neighbors.map(formatAddress)])];
    const macs = macsOf(placement.link, interfaces);
    this.#handle({ kind: "node", macs, addresses, isForeign: this.#foreign !== undefined });
  }

  /** A text says why the address stays on this node. */
  async move(to: string | undefined): Promise<ControlPlaneMove | string> {
    const owner = this.#election.owner?.name;
    if (this.#foreign) return `${this.#foreign.message}: ${this.#foreign.fix}`;
    if (owner === this.#options.name && owner !== to) return this.#handOver(to);
    const message = owner ? `node ${owner} has the address` : "no pod has the address";
    return to === undefined || to === owner
      ? { owner, moved: false, message }
      : `${message}: ask the owner's pod`;
  }

  /** A second request shares the result of the first. */
  async #handOver(to: string | undefined): Promise<ControlPlaneMove | string> {
    const isFirst = this.#move === undefined;
    const { promise } = (this.#move ??= Promise.withResolvers());
    if (isFirst) this.#handle({ kind: "move", to, unreached: await this.#unreachedMembers() });
    const outcome = await promise;
    if (outcome.kind === "not-moved") return outcome.why;
    const keepsConnections = outcome.keepsConnections && (await this.#address.keeping);
    const mac = keepsConnections ? this.#election.owner?.macs[0] : undefined;
    if (mac && !(await this.#address.isOpenAt(mac, this.#options.apiPort)))
      return `node ${outcome.owner} has taken the address, but does not answer at it, so it moves on: correct that node's firewall`;
    const connections = keepsConnections
      ? "go on here until they end"
      : "are reset: see the logs of both pods";
    const message = `node ${outcome.owner} has the address now; open connections ${connections}`;
    return { owner: outcome.owner, moved: true, keepsConnections, message };
  }

  async #unreachedMembers(): Promise<string[]> {
    const { members, self } = this.#election;
    const reaches = (text: string): Promise<boolean> => this.#checks.reaches([parseAddress(text)!]);
    // A single try may fall into a pause of this process.
    const tries = members.map(async ({ name, addresses: [first] }) =>
      name === self.name || first === undefined || (await reaches(first)) || (await reaches(first))
        ? []
        : name,
    );
    return (await Promise.all(tries)).flat();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#move?.resolve({ kind: "not-moved", why: "this pod stops" });
    this.#timers.cancelAll();
    this.#ring.close();
    this.#checks.close();
    return this.#address.close(this.#election.lifetimeAtStopMs);
  }

  async #check(): Promise<void> {
    const wasOwner = this.#isOwner;
    const [check, connections] = await Promise.all([
      this.#checks.check(wasOwner),
      this.#countConnections(),
    ]);
    if (this.#isClosed) return this.#checks.close();
    this.#hasChecked = true;
    this.#address.review();
    // The address has left the node under the request.
    if (!wasOwner || this.#isOwner)
      this.#handle({
        kind: "checked",
        check,
        connections,
        isReachable: this.#address.problem === undefined,
      });
    this.#timers.set("check", podTimes(this.#options.failoverMs).checkMs);
  }

  #countConnections(): Promise<number | undefined> | undefined {
    if (this.#election.self.keeps === undefined || monotonicMs() - this.#countedMs < countMs)
      return undefined;
    this.#countedMs = monotonicMs();
    return this.#checks.countConnections();
  }

  #reviewKeys(): void {
    this.#timers.set("keys", keysMs);
    const { self, members } = this.#election;
    if (!this.#keys.review(members.filter((member) => member !== self))) return;
    const msg =
      this.#keys.keys.length > 1 ? "the key has changed" : "former keys are no longer accepted";
    this.#options.logger.info({ op: "controlPlane", msg });
    this.#handle({ kind: "key", digest: this.#keys.digest });
  }

  #handle(event: ElectionEvent): void {
    if (this.#events.push(event) > 1) return;
    for (; this.#events.length > 0; this.#events.shift())
      if (!this.#isClosed)
        for (const command of this.#election.handle(this.#events[0]!, monotonicMs()))
          this.#run(command);
  }

  #run(command: ElectionCommand): void {
    switch (command.kind) {
      case "publish":
        return this.#ring.publish(command.report, this.#election.self);
      case "announce":
        return this.#address.announce();
      case "ask":
        return this.#address.wire.ask(command.ownToo);
      case "answer-for":
        return this.#address.answerFor(command.mac);
      case "probe":
        return void this.#probe(command);
      case "witness":
        return void this.#witness(command);
      case "pass-to":
        return void this.#passTo(command);
      case "moved":
      case "not-moved":
        this.#move?.resolve(command);
        this.#move = undefined;
        return;
      default:
        return this.#setRole(command);
    }
  }

  #setRole(command: CommandOf<"hold" | "keep" | "release">): void {
    const term = command.kind === "hold" ? command.term : undefined;
    if (term !== undefined && !this.#isOwner) this.takeovers++;
    this.#isOwner = term !== undefined;
    if (command.kind === "keep") this.#address.keep();
    else this.#address.setTerm(term);
    const msg = `this node ${term === undefined ? "gives up" : "has"} the address: ${command.why}`;
    this.#options.logger.info({ op: "controlPlane", term, msg });
  }

  async #probe({ waitMs, via, host }: CommandOf<"probe">): Promise<void> {
    const { addresses, apiPort } = this.#options;
    if (via) this.#address.wire.sendVia(via);
    const port = await probeAddresses(host ? [parseAddress(host)!] : addresses, apiPort, waitMs);
    this.#handle({ kind: "probed", port });
  }

  /** Only in the families in which this node has an address. */
  async #witness({ owner, via }: CommandOf<"witness">): Promise<void> {
    const families = this.#election.self.addresses.map((text) => parseAddress(text)!.family);
    const addresses = this.#options.addresses.filter(({ family }) => families.includes(family));
    const isReached = await (via
      ? this.#address.isOpenAt(via, this.#options.apiPort)
      : this.#checks.reaches(addresses));
    this.#handle({ kind: "witnessed", owner, isReached });
  }

  async #passTo({ keeper }: CommandOf<"pass-to">): Promise<void> {
    const works = await this.#address.tables.passTo(keeper?.addresses ?? []);
    if (keeper) this.#handle({ kind: "passing", to: keeper.name, works });
  }
}

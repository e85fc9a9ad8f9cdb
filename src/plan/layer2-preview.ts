/** Who announces which address by layer 2: the speakers' own elections, held over all Services of a plan. */
import { spreadsAddresses } from "../config/index.ts";
import {
  AddressClaims,
  Electorate,
  type ElectionSubject,
  isNotReady,
  type Layer2Candidate,
  layer2Candidates,
  type Layer2Contest,
  LegacyElection,
  ModernElection,
  speakerNotAlive,
} from "../election/index.ts";
import { formatAddress } from "../ip/index.ts";
import { viewService } from "../kube/index.ts";
import { type Announced, noSpeaker, type Stage } from "./announcers.ts";

export interface AnnouncedNow {
  readonly announced: Announced;
  /** The node that announces it now, if that is known. */
  readonly announcer: string | undefined;
}

const keptWithoutSpeaker =
  "its speaker does not run; the node keeps its addresses only until the restart grace is over (see metallb members)";

export class Layer2Preview {
  readonly #stage: Stage;
  readonly #claims = new AddressClaims();
  readonly #contest: Layer2Contest;
  /** Nodes that still report Services although their speaker does not run (L2-230). */
  readonly #absent: ReadonlySet<string>;

  constructor(stage: Stage, services: Iterable<AnnouncedNow>) {
    this.#stage = stage;
    const { config, ring } = stage;
    const announcedNow = [...services];
    const isAnySpeaker = (stage.speakers?.size ?? 0) > 0;
    this.#absent = new Set(
      announcedNow.flatMap(({ announcer: node }) =>
        node !== undefined && isAnySpeaker && this.#isWithoutSpeaker(node) ? node : [],
      ),
    );
    const electorate = electorateOf(stage, this.#absent);
    const metallbSpeakers = ring?.metallbSpeakers ?? new Set<string>();
    this.#claims.areValid = metallbSpeakers.size === 0;
    const modern = new ModernElection(electorate, this.#claims);
    this.#contest = {
      generation: config.generation,
      electorate,
      elections: { legacy: new LegacyElection(), modern },
      hasReports: ring !== undefined,
      metallbSpeakers,
    };
    const subjects = announcedNow.flatMap(({ announced, announcer }) => {
      const subject = subjectOf(announced);
      if (subject === undefined) return [];
      const address = formatAddress(subject.ip);
      const isNew = this.#claims.ownerOf(address) === undefined;
      if (announcer !== undefined && isNew) this.#claims.set(address, announcer);
      return subject;
    });
    if (spreadsAddresses(config)) modern.spread(subjects);
  }

  /** Every node's place for the addresses of a Service. Empty if its pool is for BGP alone. */
  candidatesFor(announced: Announced): readonly Layer2Candidate[] {
    const { l2Advertisements, bgpAdvertisements } = announced.pool;
    const isForBgp = l2Advertisements.length === 0 && bgpAdvertisements.length > 0;
    const subject = subjectOf(announced);
    if (isForBgp || subject === undefined) return [];
    // Only addresses of custom resources have claims.
    if (this.#stage.config.generation === "modern") this.#claim(subject);
    return layer2Candidates(this.#contest, subject).map((one) => {
      if (one.eligible && this.#absent.has(one.node)) return { ...one, reason: keptWithoutSpeaker };
      const isMissing = one.reason === speakerNotAlive && this.#isWithoutSpeaker(one.node);
      return isMissing ? { ...one, reason: noSpeaker } : one;
    });
  }

  /** A running speaker claims the address if that makes the shares even. The plan shows the owner after that. */
  #claim(subject: ElectionSubject): void {
    const { claimed, claimant } = this.#contest.elections.modern.elect(subject);
    if (claimed !== undefined && claimant !== undefined) this.#claims.set(claimed, claimant);
  }

  #isWithoutSpeaker(node: string): boolean {
    const { ring, speakers } = this.#stage;
    return ring === undefined && speakers?.has(node) === false;
  }
}

function subjectOf({
  service,
  ips: [ip],
  pool,
  endpoints,
}: Announced): ElectionSubject | undefined {
  return ip && { service: viewService(service), ip, pool, endpoints };
}

/** Without a ring, the nodes with a running speaker are taken as its members, if their Node objects are ready. */
function electorateOf(
  { nodes, ignoresExcludeLabel, ring, speakers }: Stage,
  absent: ReadonlySet<string>,
): Electorate {
  const electorate = new Electorate(ignoresExcludeLabel);
  for (const [name, node] of nodes) electorate.setNode(name, node);
  if (ring !== undefined) electorate.setMembers(ring.alive, ring.abilities, ring.metallbSpeakers);
  else if (speakers !== undefined) {
    const isReady = (name: string): boolean => {
      const node = nodes.get(name);
      return node === undefined || !isNotReady(node);
    };
    electorate.setMembers(new Set([...speakers, ...absent].filter(isReady)));
  }
  return electorate;
}

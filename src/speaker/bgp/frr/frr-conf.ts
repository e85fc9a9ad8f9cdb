/**
 * Writes frr.conf for the FRR in the speaker's pod: sessions, filters, prefixes and BFD profiles (FRR-1 to FRR-13). It has the
 * same lines as MetalLB's, so replacing the speaker changes nothing in FRR.
 */
import { compareText } from "../../../base/index.ts";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import { type BgpPath, carriesFamily } from "../../../announce/routes/index.ts";
import { type Family, formatAddress } from "../../../protocols/ip/index.ts";
import {
  byCommunity,
  byLocalPref,
  inFrrOrder,
  neighborName,
  prefixesIn,
  routersOf,
} from "../groups.ts";

export interface FrrConfNeeds {
  readonly hostname: string;
  /** The level in FRR's words, from `frrLogLevel`. */
  readonly logLevel: string;
  /** The peers of this node. */
  readonly peers: readonly Peer[];
  readonly bfdProfiles: ReadonlyMap<string, BfdProfile>;
  /** The routes for a peer, by its name. */
  readonly routesOf: (peer: string) => readonly BgpPath[];
  /** Lines that the user adds by the ConfigMap `bgpextras`. */
  readonly extras: string;
}

/** Translates the speaker's log level (FRR-2). */
export function frrLogLevel(ofSpeaker: string): string {
  const levels: Readonly<Record<string, string>> = {
    all: "debugging",
    debug: "debugging",
    info: "informational",
    warn: "warnings",
    error: "error",
    none: "emergencies",
  };
  return levels[ofSpeaker] ?? "informational";
}

export function frrConf({ extras, ...needs }: FrrConfNeeds): string {
  const routers = routersOf(needs.peers).map((peers) => neighborsOf(peers, needs.routesOf));
  const lines = [
    ...header(needs),
    ...routers.flatMap((neighbors) => neighbors.flatMap(filters)),
    ...routers.flatMap(router),
    ...bfdLines(needs.bfdProfiles),
  ];
  // A line break in a value, such as a password, must not begin a line of the configuration.
  const text = lines.map((line) => `${line.replace(/[\r\n\0]+/g, " ")}\n`).join("");
  return extras === "" ? text : `${text}${extras}\n`;
}

/** Topics that FRR logs if the speaker's log level is debug. */
const debugged = {
  zebra: ["events", "nht", "kernel", "rib", "nexthop"],
  bgp: ["neighbor-events", "updates", "keepalives", "nht", "zebra"],
  bfd: ["network", "peer", "zebra"],
};

function header({ hostname, logLevel }: Pick<FrrConfNeeds, "hostname" | "logLevel">): string[] {
  const debug = Object.entries(debugged).flatMap(([daemon, topics]) =>
    topics.map((topic) => `debug ${daemon} ${topic}`),
  );
  return [
    `log stdout ${logLevel}`,
    "log timestamp precision 3",
    ...(logLevel === "debugging" ? debug : []),
    `hostname ${hostname}`,
    "ip nht resolve-via-default",
    "ipv6 nht resolve-via-default",
  ];
}

interface Neighbor {
  readonly peer: Peer;
  /** The address, or the interface of an unnumbered neighbour. */
  readonly name: string;
  /** The names of its lists and maps begin with it (FRR-5). */
  readonly id: string;
  /** The families of its session. */
  readonly families: readonly Family[];
  /** The routes of these families. */
  readonly paths: readonly BgpPath[];
}

const bothFamilies = [4, 6] as const;

/** Peers with one AS number and address are one neighbour in FRR, with the settings of the first and all routes (FRR-4). */
function neighborsOf(peers: readonly Peer[], routesOf: FrrConfNeeds["routesOf"]): Neighbor[] {
  const same = Map.groupBy(peers, (peer) => `${asnOf(peer)}@${neighborName(peer)}`);
  return inFrrOrder(same).flatMap((group) =>
    group.slice(0, 1).map((peer) => {
      const name = neighborName(peer);
      const families = bothFamilies.filter((family) => carriesFamily(peer, family, "frr"));
      const paths = group
        .flatMap((peer) => routesOf(peer.name))
        .filter(({ prefix }) => families.includes(prefix.family));
      const id = peer.vrf === undefined ? name : `${name}-${peer.vrf}`;
      return { peer, name, id, families, paths };
    }),
  );
}

const asnOf = ({ peerAsn, dynamicAsn }: Peer): string => dynamicAsn ?? String(peerAsn);

/** The word for a family in commands and in names of lists. */
const ipWord = (family: Family): string => (family === 4 ? "ip" : "ipv6");

const ofFamily = (paths: readonly BgpPath[], family: Family): BgpPath[] =>
  paths.filter(({ prefix }) => prefix.family === family);

/** The filters of a neighbour: FRR accepts no routes from it, and sends it only its own, with their attributes (FRR-9). */
function filters({ id, paths, peer }: Neighbor): string[] {
  const marked = [
    ...markedPrefixes(paths, (family, of) =>
      [...byLocalPref(of)].map(([localPref, preferred]) => ({
        list: `${id}-${localPref}-${ipWord(family)}-localpref-prefixes`,
        set: `local-preference ${localPref}`,
        preferred,
      })),
    ),
    ...markedPrefixes(paths, (family, of) =>
      [...byCommunity(of)].map(([community, preferred]) => ({
        list: `${id}-${community}-${ipWord(family)}-community-prefixes`,
        set: `${communityWords(community)} additive`,
        preferred,
      })),
    ),
    ...choiceSettings(peer).flatMap(({ word, valueOf, setOf }) =>
      markedPrefixes(paths, (family, of) =>
        [...Map.groupBy(of, valueOf)].flatMap(([value, preferred]) => {
          if (value === undefined) return [];
          const list = `${id}-${value}-${ipWord(family)}-${word}-prefixes`;
          return { list, set: setOf(value), preferred };
        }),
      ),
    ),
  ];
  const out = (index: number): string => `route-map ${id}-out permit ${index + 1}`;
  const allowed = bothFamilies.map((family) => ({
    list: `${id}-allowed-ipv${family}`,
    family,
    prefixes: prefixesIn(ofFamily(paths, family)),
  }));
  return [
    `route-map ${id}-in deny 20`,
    ...marked.flatMap(({ list, family, prefixes, set }, index) => [
      ...prefixList(list, family, prefixes),
      out(index),
      `  match ${ipWord(family)} address prefix-list ${list}`,
      `  set ${set}`,
      "  on-match next",
    ]),
    ...allowed.flatMap(({ list, family, prefixes }) => prefixList(list, family, prefixes)),
    ...allowed.flatMap(({ list, family }, index) => [
      out(marked.length + index),
      `  match ${ipWord(family)} address prefix-list ${list}`,
    ]),
  ];
}

interface ChoiceSetting {
  /** Its part in the names of prefix lists. */
  readonly word: string;
  /** Undefined: the path does not have it. */
  readonly valueOf: (path: BgpPath) => number | undefined;
  readonly setOf: (value: number) => string;
}

/** The highest bandwidth that FRR 8 takes, in Mbit/s. */
const maxBandwidth = 25_600;

/** The attributes that MetalLB does not set. Without annotations they add no line (BGP-144). */
function choiceSettings({ localAsn, shownAsn = localAsn }: Peer): readonly ChoiceSetting[] {
  return [
    {
      word: "prepend",
      valueOf: ({ prepends }) => prepends || undefined,
      setOf: (count) => `as-path prepend${` ${shownAsn}`.repeat(count)}`,
    },
    { word: "med", valueOf: ({ med }) => med, setOf: (med) => `metric ${med}` },
    {
      word: "weight",
      valueOf: ({ weight }) => weight && Math.min(weight, maxBandwidth),
      setOf: (weight) => `extcommunity bandwidth ${weight}`,
    },
    {
      word: "origin",
      valueOf: ({ isLastResort }) => isLastResort && incomplete,
      setOf: () => "origin incomplete",
    },
  ];
}

/** The number of that ORIGIN in BGP. */
const incomplete = 2;

interface Mark {
  /** The name of the prefix list. */
  readonly list: string;
  /** The attribute that the route map sets. */
  readonly set: string;
  readonly preferred: readonly BgpPath[];
}

interface MarkedPrefixes extends Omit<Mark, "preferred"> {
  readonly family: Family;
  readonly prefixes: readonly string[];
}

/** Sorted by the names of the lists. */
function markedPrefixes(
  paths: readonly BgpPath[],
  marksOf: (family: Family, paths: readonly BgpPath[]) => readonly Mark[],
): MarkedPrefixes[] {
  const marked = bothFamilies.flatMap((family) =>
    marksOf(family, ofFamily(paths, family)).map(({ preferred, ...mark }) => {
      return { ...mark, family, prefixes: prefixesIn(preferred) };
    }),
  );
  return marked.sort((a, b) => compareText(a.list, b.list));
}

function communityWords(community: string): string {
  const large = "large:";
  if (!community.startsWith(large)) return `community ${community}`;
  return `large-community ${community.slice(large.length)}`;
}

function prefixList(name: string, family: Family, prefixes: readonly string[]): string[] {
  const start = `${ipWord(family)} prefix-list ${name} seq`;
  if (prefixes.length === 0) return [`${start} 1 deny any`];
  return prefixes.map((prefix, index) => `${start} ${index + 1} permit ${prefix}`);
}

/** A router with its sessions and networks (FRR-3, FRR-8). */
function router(neighbors: readonly Neighbor[]): string[] {
  const [first] = neighbors;
  if (first === undefined) return [];
  const { localAsn, vrf, routerId } = first.peer;
  const networks = bothFamilies.flatMap((family) => {
    const prefixes = prefixesIn(neighbors.flatMap(({ paths }) => ofFamily(paths, family)));
    const lines = prefixes.map((prefix) => `network ${prefix}`);
    return lines.length === 0 ? [] : addressFamily(family, lines);
  });
  return [
    `router bgp ${localAsn}${vrf === undefined ? "" : ` vrf ${vrf}`}`,
    "  no bgp ebgp-requires-policy",
    "  no bgp network import-check",
    "  no bgp default ipv4-unicast",
    "  bgp graceful-restart preserve-fw-state",
    ...(routerId === undefined ? [] : [`  bgp router-id ${formatAddress(routerId)}`]),
    ...neighbors.flatMap(session),
    ...neighbors.flatMap(activation),
    ...networks,
  ];
}

function addressFamily(family: Family, lines: readonly string[]): string[] {
  return [
    `  address-family ipv${family} unicast`,
    ...lines.map((line) => `    ${line}`),
    "  exit-address-family",
  ];
}

function activation({ name, id, families }: Neighbor): string[] {
  const words = ["activate", `route-map ${id}-in in`, `route-map ${id}-out out`];
  const lines = words.map((word) => `neighbor ${name} ${word}`);
  return families.flatMap((family) => addressFamily(family, lines));
}

/** The settings of a neighbour, in the order of FRR-6. */
function session({ peer, name, families }: Neighbor): string[] {
  const { shownAsn, port, sourceAddress, bfdProfile, password } = peer;
  const isInterface = peer.address === undefined;
  const settings: readonly (string | false | undefined)[] = [
    `${isInterface ? "interface " : ""}remote-as ${asnOf(peer)}`,
    peer.ebgpMultiHop && "ebgp-multihop",
    shownAsn !== undefined && `local-as ${shownAsn} no-prepend replace-as`,
    port !== 0 && `port ${port}`,
    ...timers(peer),
    password !== "" && `password ${password}`,
    sourceAddress && `update-source ${formatAddress(sourceAddress)}`,
    peer.gracefulRestart && "graceful-restart",
    ...(bfdProfile === undefined ? [] : ["bfd", `bfd profile ${bfdProfile}`]),
    isLinkUnchecked(peer, families) && "disable-connected-check",
  ];
  return settings
    .filter((setting) => typeof setting === "string")
    .map((setting) => `  neighbor ${name} ${setting}`);
}

function timers({ holdTimeSeconds, keepaliveTimeSeconds, connectTimeSeconds }: Peer): string[] {
  const [hold, keepalive, connect] = [
    holdTimeSeconds,
    keepaliveTimeSeconds,
    connectTimeSeconds,
  ].map((seconds) => seconds && Math.floor(seconds));
  return [
    ...(hold === undefined || keepalive === undefined ? [] : [`timers ${keepalive} ${hold}`]),
    ...(connect === undefined ? [] : [`timers connect ${connect}`]),
  ];
}

/** A node's IPv6 address may have no subnet. Then FRR would not see that the peer is a direct neighbour (FRR-7). */
function isLinkUnchecked(peer: Peer, families: readonly Family[]): boolean {
  const isExternal = asnOf(peer) !== "internal" && asnOf(peer) !== String(peer.localAsn);
  return families.join() === "6" && !peer.ebgpMultiHop && isExternal;
}

/** Writes BFD profiles in the syntax of bfdd (FRR-12, BFD-6). */
function bfdLines(profiles: ReadonlyMap<string, BfdProfile>): string[] {
  if (profiles.size === 0) return [];
  return ["bfd", ...inFrrOrder(profiles).flatMap(bfdProfileLines)];
}

function bfdProfileLines(profile: BfdProfile): string[] {
  const { echoMode, echoIntervalMs, passiveMode } = profile;
  const settings: readonly (readonly [string, number | undefined])[] = [
    ["receive-interval", profile.receiveIntervalMs],
    ["transmit-interval", profile.transmitIntervalMs],
    ["detect-multiplier", profile.detectMultiplier],
  ];
  const numbered = (pairs: typeof settings): string[] =>
    pairs.flatMap(([word, value]) => (value === undefined ? [] : [`${word} ${value}`]));
  const lines = [
    ...numbered(settings),
    ...(echoMode ? ["echo-mode"] : []),
    ...numbered([
      ["echo receive-interval", echoIntervalMs],
      ["echo transmit-interval", echoIntervalMs],
    ]),
    ...(passiveMode ? ["passive-mode"] : []),
    ...numbered([["minimum-ttl", profile.minimumTtl]]),
  ];
  return [`  profile ${profile.name}`, ...lines.map((line) => `    ${line}`)];
}

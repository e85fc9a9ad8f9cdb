/**
 * Which API servers a Service has, by the opinions of all speakers that check them (CP-5). Each speaker computes it from
 * the same gossip and nothing else, so all elect the same owner, whatever their own checks and watches say.
 */
import { type ServerCause, serverCauses } from "../../model/features/index.ts";
import { hashOf } from "../../protocols/ring/index.ts";
import type { RoundResults } from "./readiness.ts";

/** The field of a speaker's metadata. Empty: it has no opinion. Speakers of earlier releases lack it. */
export const opinionField = "api";

export interface CheckedServer {
  readonly address: string;
  /** It runs on the node of the speaker. */
  readonly isOwn: boolean;
  readonly cause: ServerCause | undefined;
}

export interface SpeakerFindings {
  readonly servers: readonly CheckedServer[];
  /** No server has passed for a while, so the fault may be this speaker's. */
  readonly isBlind: boolean;
  readonly services: readonly {
    readonly key: string;
    /** The addresses that are ready endpoints. */
    readonly listed: ReadonlySet<string>;
    /** By address: why a client of the Service's address refuses the certificate. Undefined: it does not. Absent: unknown. */
    readonly certificates: RoundResults;
  }[];
}

const [ready, unwritten, blind] = ["-", "+", "!"];
const idLength = 5;
/** The metadata has 512 bytes for all features. */
const maxLength = 200;
const causeOfLetter = new Map<string, ServerCause>(
  Object.entries(serverCauses).map(([cause, { letter }]) => [letter, cause as ServerCause]),
);

function idOf(...texts: readonly string[]): string {
  return (hashOf(...texts) >>> 0).toString(36).padStart(idLength, "0").slice(-idLength);
}

/**
 * Four parts between commas: a mark if the speaker is blind, its own servers, the others, and what holds for only one
 * Service. An entry is the id of a server, or of a Service with a server, and one character.
 */
export function opinionOf({ servers, isBlind, services }: SpeakerFindings): string {
  if (servers.length === 0) return "";
  const entries = (areOwn: boolean): string =>
    servers
      .filter(({ isOwn }) => isOwn === areOwn)
      .map(({ address, cause }) => idOf(address) + (cause ? serverCauses[cause].letter : ready))
      .join("");
  const general = [isBlind ? blind : "", entries(true), entries(false), ""].join();
  const special = services.flatMap(({ key, listed, certificates }) => {
    const hasAny = certificates.values().some((cause) => cause === undefined);
    return servers.flatMap(({ address, isOwn, cause }) => {
      const id = idOf(key, idOf(address));
      const fault = hasAny ? certificates.get(address) : undefined;
      if (fault !== undefined) return id + serverCauses[fault].letter;
      const isUnwritten = isOwn && cause === undefined && listed.size > 0 && !listed.has(address);
      return isUnwritten ? id + unwritten : [];
    });
  });
  const room = Math.max(0, Math.floor((maxLength - general.length) / (idLength + 1)));
  return general + special.slice(0, room).join("");
}

interface Opinion {
  readonly isBlind: boolean;
  /** Characters by id. */
  readonly own: ReadonlyMap<string, string>;
  readonly servers: ReadonlyMap<string, string>;
  readonly special: ReadonlyMap<string, string>;
}

function parseOpinion(text: string): Opinion {
  const [mark, own = "", others = "", special = ""] = text.split(",");
  const entries = (part: string): ReadonlyMap<string, string> =>
    new Map(
      (part.match(/.{6}/g) ?? []).map((entry) => [entry.slice(0, idLength), entry[idLength]!]),
    );
  return {
    isBlind: mark === blind,
    own: entries(own),
    servers: entries(own + others),
    special: entries(special),
  };
}

/** Why the server with this address is left out. Undefined: it is not. */
type CauseOf = (address: string) => ServerCause | undefined;

export interface ServerVerdict {
  readonly inSlice: CauseOf;
  /** Leaves out more: the address goes to a node only when all know its server, and its kube-proxy can know it. */
  readonly inElection: CauseOf;
}

type Objection = (id: string) => ServerCause | undefined;

/** `texts` are in the order of the speakers' names. Undefined if none has an opinion. */
export function serverVerdictOf(
  service: string,
  texts: readonly string[],
): ServerVerdict | undefined {
  const all = texts.filter((text) => text !== "").map(parseOpinion);
  if (all.length === 0) return undefined;
  const voters = all.every(({ isBlind }) => isBlind) ? all : all.filter(({ isBlind }) => !isBlind);
  const ids = [...new Set(voters.flatMap(({ servers }) => [...servers.keys()]))];
  const health = objections(voters, ({ servers }, id) => servers.get(id));
  const certificate = objections(voters, ({ special }, id) => special.get(idOf(service, id)));
  const isUnknown: Objection = (id) =>
    voters.some(({ servers }) => !servers.has(id)) ? "recovering" : undefined;
  const isUnwritten: Objection = (id) =>
    all.some(({ special }) => special.get(idOf(service, id)) === unwritten)
      ? "recovering"
      : undefined;
  return {
    inSlice: narrowed(ids, [...health, ...certificate]),
    inElection: narrowed(ids, [...health, ...certificate, isUnknown, isUnwritten]),
  };
}

/** The speaker beside a server has the path that clients take. Most of the others see a firewall, or its blindness. */
function objections(
  voters: readonly Opinion[],
  letterOf: (voter: Opinion, id: string) => string | undefined,
): readonly Objection[] {
  const ofMost = (areBeside: boolean): Objection => {
    return (id) => {
      const asked = voters.filter(
        ({ own, servers }) => servers.has(id) && own.has(id) === areBeside,
      );
      const causes = asked.flatMap((voter) => causeOf(letterOf(voter, id)) ?? []);
      return causes.length * 2 > asked.length ? causes[0] : undefined;
    };
  };
  return [ofMost(true), ofMost(false)];
}

/** A letter of a later release leaves the server out too. */
function causeOf(letter: string | undefined): ServerCause | undefined {
  if (letter === undefined || letter === ready || letter === unwritten) return undefined;
  return causeOfLetter.get(letter) ?? "unready";
}

/** Applies each objection in turn, unless it would leave no server. */
function narrowed(ids: readonly string[], all: readonly Objection[]): CauseOf {
  const causes = new Map<string, ServerCause | undefined>(ids.map((id) => [id, undefined]));
  for (const objection of all) {
    const found = ids.filter((id) => !causes.get(id)).map((id) => [id, objection(id)] as const);
    if (found.every(([, cause]) => cause !== undefined)) continue;
    for (const [id, cause] of found) causes.set(id, cause);
  }
  return (address) => (causes.has(idOf(address)) ? causes.get(idOf(address)) : "unlisted");
}

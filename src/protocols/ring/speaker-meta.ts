/**
 * The metadata by which metallb-ts speakers recognise each other in memberlist. It is text: `metallb-ts/1 beat=200`,
 * then fields `key=value` for other speakers. MetalLB speakers have no metadata.
 */

/** By key. A key has lower-case letters and digits; a value has printable ASCII without blanks, and may be empty. */
export type MetaFields = ReadonlyMap<string, string>;

export interface SpeakerMeta {
  /** The time between two heartbeats. 0: the member sends none, so only memberlist's detector watches it. */
  readonly heartbeatMs: number;
  readonly fields: MetaFields;
  /** The whole metadata as the member sent it. */
  readonly text: string;
}

/** Memberlist's limit for the metadata of a member (ML-100). */
const maxBytes = 512;
const pattern = /^metallb-ts\/1 beat=(\d{1,5})((?: [a-z][a-z0-9]*=[!-~]*)*)$/;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The metadata of this speaker. Fields that do not fit into 512 bytes are left out. */
export function encodeSpeakerMeta(heartbeatMs: number, fields: MetaFields = new Map()): Uint8Array {
  let text = `metallb-ts/1 beat=${heartbeatMs}`;
  for (const [key, value] of fields) {
    const longer = `${text} ${key}=${value}`;
    if (longer.length <= maxBytes) text = longer;
  }
  return encoder.encode(text);
}

/** Decoded metadata by its bytes, because every heartbeat needs it and the bytes hardly ever change. */
const known = new WeakMap<Uint8Array, SpeakerMeta | undefined>();

/** Undefined for a MetalLB speaker, and for a later version of this format. */
export function decodeSpeakerMeta(bytes: Uint8Array): SpeakerMeta | undefined {
  if (bytes.length === 0 || bytes.length > maxBytes) return undefined;
  if (known.has(bytes)) return known.get(bytes);
  const text = decoder.decode(bytes);
  const match = pattern.exec(text);
  const meta = match === null ? undefined : metaOf(text, match);
  known.set(bytes, meta);
  return meta;
}

function metaOf(text: string, [, heartbeatMs, rest = ""]: RegExpExecArray): SpeakerMeta {
  const pairs = rest
    .split(" ")
    .slice(1)
    .map((field) => {
      const at = field.indexOf("=");
      return [field.slice(0, at), field.slice(at + 1)] as const;
    });
  return { heartbeatMs: Number(heartbeatMs), fields: new Map(pairs), text };
}

/** A speaker with this field waits for absent speakers. The value has the interfaces for which others answer then. */
export const waitField = "wait";

export function waitsForSpeakers({ meta }: { readonly meta: Uint8Array }): boolean {
  return decodeSpeakerMeta(meta)?.fields.has(waitField) === true;
}

/** A speaker publishes at most this many MAC addresses. If it publishes as many, its node may have more. */
export const maxGossipedMacs = 8;

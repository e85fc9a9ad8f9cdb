/** Lets an item of a list that is parsed alone use the anchors of the items before it (REPO-13). */
import type { Json } from "../../../base/index.ts";
import type { Span } from "./outline.ts";
import type { ParsedText } from "./yaml-position.ts";

/** The value of an anchor, and what it costs to repeat it. */
export interface Anchored {
  json: Json;
  reads: number;
  /** How many values stand inside one another in it. */
  height: number;
}

export interface OuterAnchor extends Anchored {
  /** Parses the item that has the anchor. */
  readonly tree: () => ParsedText | undefined;
}

export interface OuterAnchors {
  readonly anchors: ReadonlyMap<string, OuterAnchor>;
  /** How many more values their aliases may repeat. All items of a file share it. */
  readonly budget: { reads: number };
}

/** The names after `&` or `*`. Some may be in a text or a comment. */
export function namesAfter(sign: "&" | "*", text: string): Set<string> {
  const names = new Set<string>();
  if (!text.includes(sign)) return names;
  const pattern = sign === "&" ? /[\s[{,:]&([^\s[\]{},]+)/g : /[\s[{,:]\*([^\s[\]{},]+)/g;
  for (const [, name] of ` ${text}`.matchAll(pattern)) names.add(name!);
  return names;
}

/** The parts that may have an anchor for a later part, or an alias of an earlier one. */
export function partsSharingAnchors(text: string, parts: readonly Span[]): Set<Span> {
  const sharing = new Set<Span>();
  const anchoring = new Map<string, Span[]>();
  for (const part of parts) {
    const written = text.slice(part.start, part.end);
    for (const name of anchoring.size > 0 ? namesAfter("*", written) : []) {
      if (anchoring.has(name)) sharing.add(part);
      for (const earlier of anchoring.get(name)?.splice(0) ?? []) sharing.add(earlier);
    }
    for (const name of namesAfter("&", written)) {
      if (!anchoring.has(name)) anchoring.set(name, []);
      anchoring.get(name)!.push(part);
    }
  }
  return sharing;
}

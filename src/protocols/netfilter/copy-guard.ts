/**
 * Keeps a table from acting once it has been saved and loaded again (FWD-10). `nft list ruleset` saves all state of a table,
 * also the time that a lease has left, so no content could tell a copy from the original.
 *
 * But `nft` prints a step only where its result is used. The guard looks a value up in an empty map, which ends the rule, and
 * uses no result. So the rule never reaches its `accept`, while its listing is a plain `accept`. Decision 21 has the alternatives.
 */
import { nft } from "./expressions.ts";

const chain = "saved-copy";

export const copyGuard = {
  chain,
  sets: { empty: { key: ["protocol"], value: ["protocol"] } },
  rule: [nft.meta("protocol"), nft.lookUp("empty"), nft.accept()],
  comment: "matches nothing, unless this table was loaded from a saved ruleset",
  jump: [nft.jump(chain)],
} as const;

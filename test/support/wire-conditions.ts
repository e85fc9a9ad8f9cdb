/** Conditions as a speaker reports them, for tests of the code that writes them. */
import type { WireCondition } from "../../src/announce/wire-checks/index.ts";

export function seen(status: "True" | "False", message = "told"): WireCondition {
  const reason = status === "True" ? "OwnerAnswers" : "TwoAnswer";
  return { type: "Seen", status, reason, message };
}

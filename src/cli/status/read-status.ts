/** Reads the page `/status` from the answer of a speaker. */
import type { PageAnswer } from "../cluster/ask-speakers.ts";
import { pagesIn } from "../cluster/speaker-page.ts";
import { statusFindings, statusNotes } from "./status-findings.ts";
import type { SpeakerView } from "./status-text.ts";

export type ReadStatus =
  | { readonly views: readonly SpeakerView[] }
  | { readonly from: string; readonly error: string };

export function readStatus(answer: PageAnswer): ReadStatus {
  if ("error" in answer) return answer;
  const { from } = answer;
  try {
    const views = pagesIn(answer.text) as readonly (SpeakerView | null)[];
    return views.length > 0 && views.every(isView)
      ? { views }
      : { from, error: "the page is not a speaker's" };
  } catch (error) {
    return { from, error: (error as Error).message };
  }
}

/** A page that lacks parts costs its own node only. */
function isView(view: SpeakerView | null): view is SpeakerView {
  if (view?.self === undefined) return false;
  try {
    statusFindings(view);
    statusNotes([view]);
    return true;
  } catch {
    return false;
  }
}

/** Reads the page `/status` from the answer of a speaker. */
import type { PageAnswer } from "../cluster/ask-speakers.ts";
import { pagesIn } from "../cluster/speaker-endpoint.ts";
import { isStatusResponse, type StatusResponse } from "../../model/speaker-api/index.ts";

export type ReadStatus =
  | { readonly views: readonly StatusResponse[] }
  | { readonly from: string; readonly error: string };

export function readStatus(answer: PageAnswer): ReadStatus {
  if ("error" in answer) return answer;
  const { from } = answer;
  try {
    const views = pagesIn(answer.text);
    return views.length > 0 && views.every(isStatusResponse)
      ? { views }
      : { from, error: "the page is not a speaker's" };
  } catch (error) {
    return { from, error: (error as Error).message };
  }
}

/** The `continue` tokens of one list. A server or proxy that repeats one would keep its client listing for ever (K8S-20). */

/** With the usual size of a page these are five million objects. */
const maxPages = 10_000;

const fix = "check the API server, and any proxy in front of it";

export class PageTokens {
  readonly #seen = new Set<string>();

  /** Takes the token for the next page. Returns why the list cannot go on with it; undefined if it can. */
  problemWith(token: string): string | undefined {
    if (this.#seen.has(token)) {
      return `the server repeats a continue token, so the list would never end: ${fix}`;
    }
    this.#seen.add(token);
    if (this.#seen.size < maxPages) return undefined;
    return `the list has not ended after ${maxPages} pages: ${fix}`;
  }
}

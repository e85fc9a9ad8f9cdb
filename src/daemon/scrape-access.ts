/** Decides who may read the metrics. The API server checks the bearer token of each request (MET-1). */

import { createHash } from "node:crypto";
import { FairTurns } from "../platform/http/index.ts";
import { monotonicMs } from "../platform/process/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";
import { resourceOf } from "../model/kube/index.ts";

export type ScrapePermission = "allowed" | "unauthenticated" | "forbidden";

interface TokenReview {
  readonly status?: {
    readonly authenticated?: boolean;
    readonly user?: {
      readonly username?: string;
      readonly uid?: string;
      readonly groups?: readonly string[];
      readonly extra?: Readonly<Record<string, readonly string[]>>;
    };
  };
}

interface AccessReview {
  readonly status?: { readonly allowed?: boolean };
}

/** How long a permission is cached. A refusal is not cached. */
const allowedForMs = 60_000;
const maxRemembered = 100;
/** Limits the checks, so that a hostile client with invented tokens neither loads the API server nor delays other clients. */
const reviewLimits = { maxConcurrent: 8, maxPerClient: 6, maxWaiting: 500 };

const tokenReviews = resourceOf("TokenReview");
const accessReviews = resourceOf("SubjectAccessReview");

export class ScrapeAccess {
  readonly #client: KubeClient;
  /** Until when a permission is cached, by the digest of the token. */
  readonly #allowedUntilMs = new Map<string, number>();
  readonly #turns = new FairTurns(reviewLimits);

  /** The path of the endpoint that a token must allow. */
  readonly path: string;

  constructor(client: KubeClient, path: string) {
    this.#client = client;
    this.path = path;
  }

  /**
   * `authorization` is the header of a request from `source`. Rejects if the API server does not answer, and with
   * `TurnRefused` if this source has sent too many requests.
   */
  async check(authorization: string | undefined, source: string): Promise<ScrapePermission> {
    const token = /^Bearer\s+(\S+)$/i.exec(authorization ?? "")?.[1];
    if (token === undefined) return "unauthenticated";
    const digest = createHash("sha256").update(token).digest("base64");
    if ((this.#allowedUntilMs.get(digest) ?? 0) > monotonicMs()) return "allowed";
    const permission = await this.#turns.run(source, () => this.#ask(token));
    if (permission === "allowed") this.#remember(digest);
    else this.#allowedUntilMs.delete(digest);
    return permission;
  }

  async #ask(token: string): Promise<ScrapePermission> {
    const review = await this.#client.create<object>(tokenReviews, {
      apiVersion: "authentication.k8s.io/v1",
      kind: "TokenReview",
      spec: { token },
    });
    const { authenticated, user } = (review as TokenReview).status ?? {};
    if (authenticated !== true) return "unauthenticated";
    const { username = "", ...rest } = user ?? {};
    const access = await this.#client.create<object>(accessReviews, {
      apiVersion: "authorization.k8s.io/v1",
      kind: "SubjectAccessReview",
      spec: {
        user: username,
        ...rest,
        nonResourceAttributes: { path: this.path, verb: "get" },
      },
    });
    return (access as AccessReview).status?.allowed === true ? "allowed" : "forbidden";
  }

  #remember(digest: string): void {
    this.#allowedUntilMs.delete(digest);
    this.#allowedUntilMs.set(digest, monotonicMs() + allowedForMs);
    for (const oldest of this.#allowedUntilMs.keys()) {
      if (this.#allowedUntilMs.size <= maxRemembered) break;
      this.#allowedUntilMs.delete(oldest);
    }
  }
}

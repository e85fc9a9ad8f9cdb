/** Sealed requests to speakers, for address probes and DHCP. A channel ends with the role of its controller. */

import { randomBytes } from "node:crypto";
import {
  openReply,
  probePath,
  type ProbeReply,
  type ProbeRequest,
  sealRequest,
} from "../daemon/index.ts";
import type { PostAnswer } from "../platform/http/index.ts";
import { holds, monotonicMs } from "../platform/process/index.ts";
import type { SpeakerAccess, SpeakerAddress } from "./speaker-directory.ts";

export interface SpeakerChannelOptions {
  readonly findSpeakers: () => Promise<SpeakerAccess | { readonly why: string }>;
  readonly post: (url: string, body: string, timeoutMs: number) => Promise<PostAnswer>;
  readonly stop: () => void;
  /** Waits for the Lease. Default: the controller always holds it. */
  readonly untilWritable?: () => Promise<void> | undefined;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Default: the machine's monotonic clock. */
  readonly nowMs?: () => number;
}

/** A probe takes a speaker 600 ms. */
const probeTimeoutMs = 900;
/** How long to wait for the answer whether a speaker is on a segment. On the first request it creates its certificate. */
const whereTimeoutMs = 600;
const accessValidMs = 60_000;

export class SpeakerChannel {
  readonly #options: SpeakerChannelOptions;
  readonly #nowMs: () => number;
  #access:
    | { readonly found: ReturnType<SpeakerChannelOptions["findSpeakers"]>; untilMs: number }
    | undefined;
  #isStopped = false;

  constructor(options: SpeakerChannelOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? monotonicMs;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** No further request is sent, as another controller may be in charge. */
  stop(): void {
    this.#isStopped = true;
    this.#options.stop();
  }

  /** Undefined if a speaker may be told to send a frame now, or after `stop`. Else a promise after which to ask again. */
  untilAllowed(): Promise<void> | undefined {
    return this.#isStopped ? undefined : this.#options.untilWritable?.();
  }

  /** The next `access` looks for the speakers again. */
  forgetAccess(): void {
    this.#access = undefined;
  }

  /** The speakers and the key, as they were found a while ago. Never rejects. */
  async access(): Promise<SpeakerAccess | { readonly why: string }> {
    const nowMs = this.#nowMs();
    if (this.#access === undefined || this.#access.untilMs <= nowMs) {
      this.#access = {
        found: this.#options.findSpeakers().catch(failure),
        untilMs: nowMs + accessValidMs,
      };
    }
    const found = await this.#access.found;
    if ("why" in found) this.#access = undefined;
    return found;
  }

  /** Asks the speaker where it is, or has it probe. */
  ask(
    speaker: SpeakerAddress,
    key: Uint8Array,
    request: Pick<ProbeRequest, "addresses" | "do">,
    timeoutMs = (request.do === "where" ? whereTimeoutMs : probeTimeoutMs) + holds.probeSlackMs,
  ): Promise<ProbeReply | { readonly why: string }> {
    const read = (nonce: string, text: string) => openReply(key, nonce, text);
    return this.post(speaker, { key, path: probePath, request, timeoutMs }, read);
  }

  async post<Reply>(
    { url }: SpeakerAddress,
    {
      key,
      path,
      request,
      timeoutMs,
    }: { key: Uint8Array; path: string; request: object; timeoutMs: number },
    read: (nonce: string, text: string) => Reply | undefined,
  ): Promise<Reply | { readonly why: string }> {
    if (this.#isStopped) return { why: "the controller stops" };
    const nonce = randomBytes(16).toString("hex");
    const body = sealRequest(key, { nonce, at: this.#options.wallMs(), ...request });
    try {
      const { status, text } = await this.#options.post(`${url}${path}`, body, timeoutMs);
      if (status !== 200) {
        // The secret may have changed, so it is read again before the next request.
        this.#access = undefined;
        // The body of the answer is not authenticated, so it is not shown.
        return { why: `speakers refuse the question with status ${status}${hint(status)}` };
      }
      const reply = read(nonce, text);
      const why = "speakers answer without the memberlist secret, or as another version does";
      return reply ?? { why };
    } catch (error) {
      return { why: `the page ${path} of a speaker cannot be reached: ${messageOf(error)}` };
    }
  }
}

function hint(status: number): string {
  if (status === 404) return " (they are of an older release)";
  return status === 401 ? " (see whether the memberlist secrets and the clocks are the same)" : "";
}

export function failure(error: unknown): { readonly why: string } {
  return { why: `the controller failed to ask: ${messageOf(error)}` };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Requests at the start of a program, when the API server may be away, busy, or may have just started too (FL-20). */
import { setTimeout as sleep } from "node:timers/promises";
import {
  atMostEvery,
  type Logger,
  monotonicMs,
  StoppedAtStart,
  stopSignal,
} from "../platform/process/index.ts";
import { KubeApiError } from "../platform/kube/index.ts";
import { isOutage } from "./api-failures.ts";
import { openWaitingServer, type WaitingServerOptions } from "./http-servers.ts";

const pauseMs = 1_000;
/** For this time a 403 is not final, because an API server refuses everything until it has read its roles. */
const maxRefusalMs = 10_000;
const logIntervalMs = 30_000;
/** Nearly every start has its answer earlier, and needs no HTTP server meanwhile. */
const serverAfterMs = 300;

/**
 * Repeats the request while the API server is not ready for it, so that this does not end the program. Meanwhile the endpoint
 * of the liveness probe answers. Throws other errors, and `StoppedAtStart` if a signal asks to stop.
 */
export async function retryWhileUnready<T>(
  logger: Logger,
  ask: () => Promise<T>,
  server?: WaitingServerOptions,
): Promise<T> {
  const ended = new AbortController();
  let opened: ReturnType<typeof openWaitingServer> | undefined;
  const opening = setTimeout(() => (opened = server && openWaitingServer(server)), serverAfterMs);
  const stopped = stopSignal(ended.signal).then((signal) => {
    throw new StoppedAtStart(signal);
  });
  try {
    return await Promise.race([stopped, askUntilAnswered(logger, ask, ended.signal)]);
  } finally {
    ended.abort();
    clearTimeout(opening);
    await (await opened)?.close();
  }
}

async function askUntilAnswered<T>(
  logger: Logger,
  ask: () => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const report = atMostEvery(logIntervalMs, (error: unknown) => {
    const msg = "the API server is not ready for this yet, asking again";
    logger.warn({ op: "startup", error, msg });
  });
  let wasAway = false;
  let answersSinceMs = monotonicMs();
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      signal.throwIfAborted();
      const cause = apiErrorIn(error);
      if (isOutage(cause)) [wasAway, answersSinceMs] = [true, monotonicMs()];
      // A server that has just come back may not know this pod's token yet either.
      const isRefusal = cause?.status === 403 || (wasAway && cause?.status === 401);
      const isEarly = isRefusal && monotonicMs() - answersSinceMs < maxRefusalMs;
      if (!isOutage(cause) && !isEarly) throw error;
      report(error);
    }
    await sleep(pauseMs, undefined, { signal });
  }
}

function apiErrorIn(error: unknown): KubeApiError | undefined {
  if (error instanceof KubeApiError) return error;
  return error instanceof Error ? apiErrorIn(error.cause) : undefined;
}

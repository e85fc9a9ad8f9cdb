/**
 * Writes the EndpointSlices with the API servers (CP-3). It reads each before it writes, and does not go by the speaker's
 * watch, which may hang on the very server that has failed.
 */
import { isSameSlice, sliceNameOf, writePermissionFix } from "../../announce/api-servers/index.ts";
import { type EndpointSlice, resourceOf, isMissingPermission } from "../../model/kube/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";

/** After a refusal, which lasts until somebody acts. Also the longest wait for a request. */
const pauseMs = 5000;

interface Attempt {
  /** The slice as JSON. */
  readonly wanted: string;
  /** When to try again. Infinity: the API server has it. */
  againMs: number;
  refusal: string | undefined;
}

export class SliceWriter {
  /** By the key of the Service. */
  readonly #attempts = new Map<string, Attempt>();

  /** Why the slice of the Service could not be written, with the fix. */
  refusalOf(service: string): string | undefined {
    return this.#attempts.get(service)?.refusal;
  }

  /** The slice of this Service, or of all, may have been changed by others. */
  forget(service?: string): void {
    if (service === undefined) this.#attempts.clear();
    else this.#attempts.delete(service);
  }

  /** Called again and again. It sends no request while nothing changes. `slice` undefined: there is to be none. */
  keep(client: KubeClient, service: string, slice: EndpointSlice | undefined): void {
    const wanted = JSON.stringify(slice ?? null);
    const last = this.#attempts.get(service);
    if (last?.wanted === wanted && monotonicMs() < last.againMs) return;
    const attempt = { wanted, againMs: monotonicMs() + pauseMs, refusal: last?.refusal };
    this.#attempts.set(service, attempt);
    const isReplaced = (): boolean => (this.#attempts.get(service) ?? attempt).wanted !== wanted;
    write(client, service, slice, isReplaced).then(
      () => Object.assign(attempt, { againMs: Infinity, refusal: undefined }),
      (error: unknown) => {
        if (!(error instanceof KubeApiError)) throw error;
        const passes = error.status === 0 || error.isPutOff || hasStatus(error, 404, 409);
        if (passes) attempt.againMs = 0;
        else attempt.refusal = refusalText(error);
      },
    );
  }
}

function refusalText(error: KubeApiError): string {
  return hasStatus(error, 403) && isMissingPermission(error.message)
    ? `speakers may not write its EndpointSlice: ${writePermissionFix}`
    : `its EndpointSlice was refused: ${error.message}`;
}

async function write(
  client: KubeClient,
  service: string,
  wanted: EndpointSlice | undefined,
  isReplaced: () => boolean,
): Promise<void> {
  const [namespace = "", serviceName = ""] = service.split("/");
  const name = sliceNameOf(serviceName);
  const slices = resourceOf("EndpointSlice", namespace);
  const found = await client.get<EndpointSlice>(slices, name).catch((error: unknown) => {
    if (!hasStatus(error, 404)) throw error;
  });
  // A slow read may end after a newer slice was written.
  if (isReplaced()) return;
  if (!found) {
    if (wanted !== undefined) await client.create(slices, wanted);
  } else if (wanted === undefined) await client.delete(slices, name);
  else if (!isSameSlice(found, wanted)) {
    const annotations = { ...found.metadata.annotations, ...wanted.metadata.annotations };
    const metadata = { ...found.metadata, ...wanted.metadata, annotations };
    await client.update(slices, name, { ...wanted, metadata });
  }
}

/** The server of the controller's webhooks, which starts as soon as there are certificates (WH-1, WH-9, WH-10). */

import { FairTurns, serveHttps, type HttpsServer } from "../platform/http/index.ts";
import { followKeyPair, type KeyPair, type TlsOptions } from "../platform/tls/index.ts";
import type { FlagValues, Logger } from "../platform/process/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";
import type { webhookFlags } from "./flags.ts";
import { answerWebhook } from "./webhook-answers.ts";
import { WebhookCertificates } from "./webhook-certificates.ts";
import { ExistingObjects } from "./webhook-objects.ts";

export interface WebhookOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly namespace: string;
  readonly podName: string;
  readonly flags: FlagValues<typeof webhookFlags>;
  readonly tls: TlsOptions;
  /** The value of `METALLB_BGP_TYPE`. */
  readonly bgpType: string | undefined;
  /** Default: the port in the manifests. */
  readonly port?: number;
  readonly onListening?: (port: number) => void;
}

export interface Webhooks {
  close(): Promise<void>;
}

const defaultPort = 9443;
const listenRetryMs = 10_000;
/** Limits for reviews at the same time. An API server sends one for each object that is being changed. */
const reviewLimits = { maxConcurrent: 16, maxPerClient: 12, maxWaiting: 1000 };

/** Returns at once. The server starts when it has a certificate. Failures are logged, and the start is repeated. */
export function startWebhooks(options: WebhookOptions): Webhooks {
  const { flags, logger } = options;
  const isRotating = !flags["disable-cert-rotation"];
  const listener = new Listener(options);
  // With rotation the files serve only until the API server trusts a certificate of this process.
  const files = followKeyPair(flags["cert-dir"], {
    onPair: (pair) => listener.use(pair),
    onError: (reason) => {
      const fields = { op: "webhooks", msg: "waiting for the webhook's certificate" };
      if (isRotating) logger.info(fields);
      else logger.error({ ...fields, reason });
    },
  });
  const onPair = (pair: KeyPair): void => {
    files.stop();
    listener.use(pair);
  };
  const certificates = isRotating
    ? new WebhookCertificates({ ...certificateOptions(options), onPair })
    : undefined;
  certificates?.start();
  return {
    close: async () => {
      files.stop();
      certificates?.stop();
      await listener.close();
    },
  };
}

function certificateOptions({ client, logger, namespace, podName, flags }: WebhookOptions) {
  const names = { secretName: flags["webhook-secret"], serviceName: flags["cert-service-name"] };
  return { client, logger, namespace, podName, ...names };
}

/** The HTTPS server. The first certificate starts it, and later ones are exchanged while it runs. */
class Listener {
  readonly #options: WebhookOptions;
  #pair: KeyPair | undefined;
  #server: Promise<HttpsServer | undefined> | undefined;
  #retryTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: WebhookOptions) {
    this.#options = options;
  }

  use(pair: KeyPair): void {
    if (this.#isClosed) return;
    this.#pair = pair;
    if (this.#server === undefined) this.#server = this.#listen(pair);
    else void this.#server.then((server) => server?.useCertificate(pair));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#retryTimer);
    await (await this.#server)?.close();
  }

  async #listen(certificate: KeyPair): Promise<HttpsServer | undefined> {
    const { client, logger, namespace, bgpType, flags, tls, port } = this.#options;
    const existing = new ExistingObjects(client, namespace);
    const turns = new FairTurns(reviewLimits);
    try {
      const server = await serveHttps({
        name: "webhooks",
        port: port ?? defaultPort,
        tls,
        certificate,
        allowsHttp2: flags["webhook-http2"],
        logger,
        answer: (request) =>
          answerWebhook(request, {
            turns,
            namespace,
            bgpType,
            readExisting: (kinds) => existing.read(kinds),
          }),
      });
      logger.info({ op: "webhooks", port: server.port, msg: "webhooks are served" });
      this.#options.onListening?.(server.port);
      return server;
    } catch (error) {
      logger.error({ op: "webhooks", error, msg: "trying again" });
      if (!this.#isClosed) this.#retryTimer = setTimeout(() => this.#retry(), listenRetryMs);
      return undefined;
    }
  }

  #retry(): void {
    this.#server = undefined;
    if (!this.#isClosed && this.#pair !== undefined) this.use(this.#pair);
  }
}

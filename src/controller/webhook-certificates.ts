/**
 * Creates and renews the certificates of the webhooks, and has the API server trust them (WH-9, INS-29). Speakers can read
 * every Secret of the namespace, so the keys stay in this process, and the Secret only collects the authorities of all
 * controllers (WH-20).
 */

import {
  bundleOfPods,
  bundleWith,
  hasSharedKeys,
  isSupplied,
  planCertificates,
  podsThatNeedKeys,
  type SecretUser,
  type WebhookSecretTexts,
} from "../model/admission/index.ts";
import { isOlderVersion, type KubeObject, type Secret, resourceOf } from "../model/kube/index.ts";
import { Informer, type KubeClient, type ResourceRef } from "../platform/kube/index.ts";
import type { KeyPair } from "../platform/tls/index.ts";
import type { Logger } from "../platform/process/index.ts";
import { ApiFailures, ObjectKeeper } from "../daemon/index.ts";
import { makeTexts, textsOf, toBase64, withoutKeys, withTexts } from "./webhook-secret.ts";

export interface CertificateOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly namespace: string;
  /** The name of the Secret, which must exist. The manifests contain it without data. */
  readonly secretName: string;
  /** The API server calls the webhooks at `<serviceName>.<namespace>.svc`. */
  readonly serviceName: string;
  readonly podName: string;
  /** The API server trusts this certificate, which is to be served from now on. */
  readonly onPair: (pair: KeyPair) => void;
}

interface ClientConfig {
  caBundle?: string;
}

interface WebhookConfiguration extends KubeObject {
  webhooks?: { name: string; clientConfig: ClientConfig }[];
}

interface PeerDefinition extends KubeObject {
  spec: { conversion?: { webhook?: { clientConfig?: ClientConfig } } };
}

interface WebhookSecret extends Secret {
  immutable?: boolean;
}

type Renewal = Exclude<ReturnType<typeof planCertificates>, { kind: "keep" }>;

/** The newest known version of one object. */
interface WatchedObject<T extends KubeObject> {
  readonly ref: ResourceRef;
  readonly name: string;
  readonly informer: Informer<T>;
  object: T | undefined;
  /** Takes a version of the object from the watch or from the answer to a write; undefined: it was deleted. */
  readonly update: (object: T | undefined) => void;
}

const webhookConfigurations = resourceOf("ValidatingWebhookConfiguration");
const definitions = resourceOf("CustomResourceDefinition");
const configurationName = "metallb-webhook-configuration";
const peerDefinitionName = "bgppeers.metallb.io";

const checkIntervalMs = 12 * 3_600_000;
/** While another controller needs the keys in the Secret, its pod is looked for so often. The role allows no watch of pods. */
const podsIntervalMs = 2_000;

export class WebhookCertificates {
  readonly #options: CertificateOptions;
  readonly #secrets: WatchedObject<WebhookSecret>;
  readonly #configurations: WatchedObject<WebhookConfiguration>;
  readonly #definitions: WatchedObject<PeerDefinition>;
  readonly #informers: Pick<Informer<Secret>, "start" | "stop">[] = [];
  readonly #keeper: ObjectKeeper;
  #checkTimer: NodeJS.Timeout | undefined;
  #podsTimer: NodeJS.Timeout | undefined;
  #isMissingSecretReported = false;
  /** The certificates and keys of this process. */
  #own: WebhookSecretTexts = {};
  #isOwnAdded = false;
  #served: string | undefined;
  /**
   * `removed`: keys that come back although no pod was seen that needs them are those of a controller outside a pod. They
   * stay, or both would go on for ever.
   */
  #sharedKeys: "unknown" | "needed" | "removed" = "unknown";

  constructor(options: CertificateOptions) {
    this.#options = options;
    const { logger, namespace, secretName } = options;
    const failures = new ApiFailures((error) => {
      logger.error({ op: "webhookCertificates", error, msg: "trying again" });
    });
    this.#keeper = new ObjectKeeper({ next: () => this.#next(), failures });
    const secrets = resourceOf("Secret", namespace);
    this.#secrets = this.#watch<Secret>(secrets, secretName);
    this.#configurations = this.#watch(webhookConfigurations, configurationName);
    this.#definitions = this.#watch(definitions, peerDefinitionName, withoutSchema);
  }

  start(): void {
    this.#keeper.start();
    for (const informer of this.#informers) informer.start();
    this.#checkTimer = setInterval(() => this.#check(), checkIntervalMs);
  }

  stop(): void {
    clearInterval(this.#checkTimer);
    clearTimeout(this.#podsTimer);
    this.#keeper.stop();
    for (const informer of this.#informers) informer.stop();
  }

  #check(): void {
    this.#keeper.check(this.#options.secretName);
  }

  #watch<T extends KubeObject>(
    ref: ResourceRef,
    name: string,
    project: (object: T) => T = (object) => object,
  ): WatchedObject<T> {
    const { client, logger } = this.#options;
    const take = (object: T | undefined): void => {
      if (object !== undefined && isOlderVersion(object, followed.object)) return;
      followed.object = object && project(object);
      this.#check();
    };
    const informer = new Informer<T>(client, ref, {
      fieldSelector: `metadata.name=${name}`,
      onChange: (_key, object) => take(object),
      onSynced: () => this.#check(),
      onError: ({ message }) =>
        logger.error({ op: "webhookCertificates", error: message, msg: `cannot watch ${name}` }),
      onRecovered: () => this.#keeper.start(),
    });
    this.#informers.push(informer);
    const followed: WatchedObject<T> = { ref, name, informer, object: undefined, update: take };
    return followed;
  }

  /** The next write that is needed, first of the Secret and then of the objects that trust it; undefined if none is. */
  #next(): Promise<void> | undefined {
    const { informer, object: secret } = this.#secrets;
    if (!informer.isSynced) return undefined;
    this.#reportMissingSecret(secret !== undefined);
    if (secret === undefined) return undefined;
    const texts = textsOf(secret);
    const about = { dnsName: this.#dnsName, nowMs: Date.now() };
    const plan = planCertificates(texts, about);
    if (isSupplied(texts, about) || (secret.immutable === true && plan.kind === "keep")) {
      return plan.kind === "renewServer"
        ? this.#renewSupplied(secret, plan)
        : this.#serve(texts, texts);
    }
    return this.#nextForOwn(secret, texts);
  }

  #nextForOwn(secret: Secret, texts: WebhookSecretTexts): Promise<void> | undefined {
    const ownPlan = planCertificates(this.#own, { dnsName: this.#dnsName, nowMs: Date.now() });
    if (ownPlan.kind !== "keep") return this.#renewOwn(ownPlan);
    const bundle = bundleWith(texts, this.#own["ca.crt"] ?? "", !this.#isOwnAdded);
    if (bundle !== undefined) return this.#store(withTexts(secret, { "ca.crt": bundle }));
    this.#isOwnAdded = true;
    const trusting = this.#serve(this.#own, texts);
    const isServed = this.#served === this.#own["tls.crt"];
    const mayRemove = isServed && hasSharedKeys(texts) && this.#podsTimer === undefined;
    return trusting ?? (mayRemove ? this.#removeSharedKeys(secret) : undefined);
  }

  /** Has the API server trust the authorities in `stored`, and then serves the certificate in `texts`. */
  #serve(texts: WebhookSecretTexts, stored: WebhookSecretTexts): Promise<void> | undefined {
    const caBundle = toBase64(stored["ca.crt"] ?? "");
    const trusting = this.#trustInWebhooks(caBundle) ?? this.#trustInConversion(caBundle);
    const { "tls.crt": cert = "", "tls.key": key = "" } = texts;
    if (trusting !== undefined || !this.#configurations.informer.isSynced) return trusting;
    if (this.#served !== cert) this.#options.onPair({ cert, key });
    this.#served = cert;
    return undefined;
  }

  /**
   * Removes the keys that another controller has put into the Secret, when its pod is gone (WH-21). MetalLB, which cannot
   * read every kind of key, then makes its own when it comes back.
   */
  async #removeSharedKeys(secret: Secret): Promise<void> {
    const { client, logger, namespace, secretName } = this.#options;
    const texts = textsOf(secret);
    const ref = resourceOf("Pod", namespace);
    const pods = podsThatNeedKeys(texts, secretName, (await client.list<SecretUser>(ref)).items);
    const fields = { op: "webhookCertificates", secret: `${namespace}/${secretName}` };
    if (pods.length === 0 && this.#sharedKeys !== "removed") {
      await this.#store(withoutKeys(secret, bundleOfPods(texts)));
      this.#sharedKeys = "removed";
      return logger.info({ ...fields, msg: "keys removed from the secret, and trusted no longer" });
    }
    if (pods.length > 0 && this.#sharedKeys !== "needed") {
      this.#sharedKeys = "needed";
      const msg =
        "keys stay in the secret, where speakers can read them, while these pods mount it";
      logger.info({ ...fields, pods, msg });
    }
    this.#podsTimer = setTimeout(() => {
      this.#podsTimer = undefined;
      this.#check();
    }, podsIntervalMs).unref();
  }

  /** Logs once that the Secret is missing. It is logged again if the Secret was there in between. */
  #reportMissingSecret(isThere: boolean): void {
    const isReported = this.#isMissingSecretReported;
    this.#isMissingSecretReported = !isThere;
    if (isThere || isReported) return;
    const { logger, namespace, secretName } = this.#options;
    const error = `secret ${namespace}/${secretName} does not exist`;
    const msg =
      "no webhooks until it does: create it empty, as the manifests do, or name another by --webhook-secret, or bring certificates of your own with --disable-cert-rotation";
    logger.error({ op: "webhookCertificates", error, msg });
  }

  get #dnsName(): string {
    const { namespace, serviceName } = this.#options;
    return `${serviceName}.${namespace}.svc`;
  }

  async #renewOwn({ kind }: Renewal): Promise<void> {
    const { logger, podName } = this.#options;
    const kept = kind === "renewServer" ? this.#own : undefined;
    this.#own = await makeTexts({ dnsName: this.#dnsName, podName }, kept);
    logger.info({ op: "webhookCertificates", plan: kind, msg: "certificates made" });
  }

  async #renewSupplied(secret: Secret, { kind, reason }: Renewal): Promise<void> {
    const { logger, podName } = this.#options;
    const made = await makeTexts({ dnsName: this.#dnsName, podName }, textsOf(secret));
    await this.#store(withTexts(secret, made));
    logger.info({ op: "webhookCertificates", plan: kind, reason, msg: "certificates made" });
  }

  /** The Secret has its resourceVersion, so of two controllers that write at once, one tries again. */
  async #store(secret: Secret): Promise<void> {
    const { ref, name, update: take } = this.#secrets;
    take(await this.#options.client.update(ref, name, secret));
  }

  /** Writes the authority into every entry of the webhook configuration that has another one. */
  #trustInWebhooks(caBundle: string): Promise<void> | undefined {
    const { webhooks = [] } = this.#configurations.object ?? {};
    if (webhooks.every(({ clientConfig }) => clientConfig.caBundle === caBundle)) return undefined;
    const trusting = webhooks.map((webhook) => ({
      ...webhook,
      clientConfig: { ...webhook.clientConfig, caBundle },
    }));
    return this.#patch(this.#configurations, { webhooks: trusting });
  }

  /** Writes the authority into the definition of BGPPeer, whose versions a webhook converts. */
  #trustInConversion(caBundle: string): Promise<void> | undefined {
    const { conversion } = this.#definitions.object?.spec ?? {};
    const { clientConfig } = conversion?.webhook ?? {};
    if (clientConfig === undefined || clientConfig.caBundle === caBundle) return undefined;
    const spec = { conversion: { webhook: { clientConfig: { caBundle } } } };
    return this.#patch(this.#definitions, { spec });
  }

  /** The patch has the resourceVersion, so the API server refuses it if the object has changed since. */
  async #patch<T extends KubeObject>(followed: WatchedObject<T>, change: object): Promise<void> {
    const { ref, name, object, update: take } = followed;
    const patch = { metadata: { resourceVersion: object?.metadata.resourceVersion }, ...change };
    const options = { type: "merge", fieldManager: "MetalLB" } as const;
    take(await this.#options.client.patch<T>(ref, name, patch, options));
  }
}

/** Drops the schemas of a definition, which are large and not needed here. */
function withoutSchema({ metadata, spec }: PeerDefinition): PeerDefinition {
  const { conversion } = spec;
  return { metadata, spec: conversion === undefined ? {} : { conversion } };
}

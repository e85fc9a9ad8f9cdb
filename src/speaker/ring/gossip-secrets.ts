/** Follows the memberlist Secret while the speaker runs, and keeps the keys of gossip up to date (ML-190 to ML-193). */

import { type KubeObject, type Secret, resourceOf } from "../../model/kube/index.ts";
import { gossipKeys, Keyring } from "../../protocols/memberlist/index.ts";
import type { KubeClient } from "../../platform/kube/index.ts";
import { type Logger, monotonicMs, SharedTimer } from "../../platform/process/index.ts";
import { OptionalInformer } from "../../daemon/index.ts";
import { KnownSecrets } from "./known-secrets.ts";
import {
  mountedSecretName,
  readExtraSecret,
  readMemberlistSecret,
  type SecretFlags,
} from "./memberlist-secret.ts";

export interface GossipSecretsOptions {
  readonly flags: SecretFlags;
  readonly isModern: boolean;
  readonly logger: Logger;
  /** Default: the machine's monotonic clock. */
  readonly nowMs?: () => number;
}

const readEveryMs = 5000;
/** A packet that cannot be decrypted causes an earlier read, but a flood of them must not cause a flood of reads. */
const minReadPauseMs = 100;

export class GossipSecrets {
  readonly keyring = new Keyring([]);
  readonly #options: GossipSecretsOptions;
  readonly #nowMs: () => number;
  readonly #known: KnownSecrets;
  /** The current secret and the extra one, of the mounted files or the variables. */
  #local: readonly [current: string, extra: string];
  /** The same from the API server, which has a change up to minutes before the kubelet. */
  #remote: readonly string[] = [];
  #accepted: readonly string[] = [];
  #sendableCount = 0;
  #readMs = -Infinity;
  #problem: string | undefined;
  #timer: SharedTimer | undefined;
  #informer: OptionalInformer<Secret> | undefined;

  /** Throws if the file cannot be read. Logs a warning if the secret is weak (INS-15). */
  constructor(options: GossipSecretsOptions) {
    const { flags, isModern, logger } = options;
    this.#options = options;
    this.#nowMs = options.nowMs ?? monotonicMs;
    const { secret, weakness } = readMemberlistSecret(flags, isModern);
    if (weakness !== undefined) logger.warn({ op: "startup", msg: weakness });
    this.#local = [secret, secret === "" ? "" : readExtraSecret(flags, isModern)];
    this.#known = new KnownSecrets(this.#local);
    this.#apply();
  }

  /** Empty: gossip is not encrypted. */
  get current(): string {
    return this.#accepted[0] ?? "";
  }

  /** The current secret first. */
  get accepted(): readonly string[] {
    return this.#accepted;
  }

  /** Follows the mounted files, and the Secret itself if `pod` names it and the speaker may read it. */
  follow(client: KubeClient, namespace: string, pod: KubeObject | undefined): void {
    const { flags, isModern, logger } = this.#options;
    if (!isModern || flags["ml-secret-key-path"] === "") return;
    this.#timer = SharedTimer.every(readEveryMs, () => this.read());
    const name = pod && mountedSecretName(pod, flags["ml-secret-key-path"]);
    if (name === undefined || this.current === "") return;
    const secrets = resourceOf("Secret", namespace);
    this.#informer = new OptionalInformer<Secret>(client, secrets, {
      logger,
      fieldSelector: `metadata.name=${name}`,
      onChange: (_key, secret) => this.take(secret),
      onSettled: () => {},
    });
    this.#informer.start();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#informer?.stop();
  }

  /** Takes the Secret as the API server has it. One that is deleted or empty changes nothing. */
  take(secret: Secret | undefined): void {
    const text = (key: string): string =>
      Buffer.from(secret?.data?.[key] ?? "", "base64").toString("utf8");
    if (text("secretkey") === "") return;
    this.#remote = [text("secretkey"), text("extrakey")];
    this.#apply();
  }

  /** Reads the files again. The keys stay if that fails. */
  read(): void {
    const nowMs = this.#nowMs();
    if (nowMs - this.#readMs < minReadPauseMs) return;
    this.#readMs = nowMs;
    const problem = this.#readLocal();
    if (problem !== undefined && problem !== this.#problem) {
      this.#options.logger.warn({ op: "gossipKey", msg: problem });
    }
    this.#problem = problem;
    this.#apply();
  }

  /** Returns why the files were not taken. */
  #readLocal(): string | undefined {
    const { flags, isModern } = this.#options;
    try {
      const { secret, weakness } = readMemberlistSecret(flags, isModern);
      if ((secret === "") !== (this.current === "")) {
        return secret === ""
          ? 'the key "secretkey" of the memberlist secret is now empty, and the former key stays in use; set it again'
          : "the memberlist secret now has a key, but gossip began without encryption; restart all speakers";
      }
      if (secret === "") return undefined;
      const isNew = secret !== this.#local[0];
      this.#local = [secret, readExtraSecret(flags, isModern)];
      return isNew ? weakness : undefined;
    } catch (error) {
      return `${(error as Error).message}; the former key stays in use`;
    }
  }

  #apply(): void {
    const { isModern, logger } = this.#options;
    const nowMs = this.#nowMs();
    const keysOf = (secret: string) => gossipKeys(Buffer.from(secret), isModern ? 32 : 16);
    this.#known.list([...this.#remote, ...this.#local], nowMs, (secret) => {
      const speakers = this.keyring.stayingWith(keysOf(secret)).slice(0, 5);
      const msg = "speakers still use a former key, which therefore stays valid; restart them";
      if (speakers.length > 0) logger.warn({ op: "gossipKey", speakers, msg });
      return speakers.length > 0;
    });
    const { sendable, fading } = this.#known.at(nowMs);
    const before = this.#accepted;
    const accepted = [...sendable, ...fading];
    const isSame =
      accepted.length === before.length && accepted.every((key, at) => key === before[at]);
    if (isSame && sendable.length === this.#sendableCount) return;
    this.#accepted = accepted;
    this.#sendableCount = sendable.length;
    this.keyring.set(sendable.map(keysOf), fading.map(keysOf));
    if (before.length === 0) return;
    const log = (msg: string): void => logger.info({ op: "gossipKey", keys: accepted.length, msg });
    if (accepted[0] !== before[0]) log("the key of gossip changed; the former one still works");
    else if (accepted.some((key) => !before.includes(key))) log("a further key is accepted");
    if (before.some((key) => !accepted.includes(key))) log("a former key is no longer accepted");
  }
}

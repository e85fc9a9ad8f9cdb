/** Reads an API server's certificate on a new connection, as a kept one outlives both the certificate and the listener. */
import type { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { checkServerIdentity, connect, createSecureContext, type SecureContext } from "node:tls";
import type { ApiServer } from "../../announce/api-servers/index.ts";
import type { ServerCause } from "../../model/features/index.ts";
import type { KubeClient } from "../../platform/kube/index.ts";

export interface Handshake {
  /** Why a client that verifies certificates gets no connection. */
  readonly cause: ServerCause | undefined;
  /** Absent if the server showed none. */
  readonly certificate?: Pick<X509Certificate, "checkIP"> | undefined;
}

const causeOfCode: Readonly<Record<string, ServerCause>> = {
  ECONNREFUSED: "refused",
  CERT_HAS_EXPIRED: "expired",
  CERT_NOT_YET_VALID: "not-yet-valid",
  ERR_TLS_CERT_ALTNAME_INVALID: "lacks-name",
};

/** Takes the code of Node or OpenSSL for a failed connection. */
export function causeOfFailure(code = ""): ServerCause {
  return causeOfCode[code] ?? (/CERT|SIGNATURE/.test(code) ? "other-authority" : "unreachable");
}

export class Handshakes {
  readonly #connection: KubeClient["connection"];
  #trusted: { readonly ca: string | undefined; readonly context: SecureContext } | undefined;

  constructor(connection: KubeClient["connection"]) {
    this.#connection = connection;
  }

  /** Without a name it sends no SNI, like a client that connects by an address. It sends no data, and never rejects. */
  async read({ address, port }: ApiServer, name: string, timeoutMs: number): Promise<Handshake> {
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const socket = connect({
        host: address,
        port,
        servername: name,
        secureContext: this.#context(),
        rejectUnauthorized: false,
        checkServerIdentity: (_, shown) => (name ? checkServerIdentity(name, shown) : undefined),
      });
      signal.addEventListener("abort", () => socket.destroy());
      await once(
        socket.on("error", () => {}),
        "secureConnect",
        { signal },
      );
      const certificate = socket.getPeerX509Certificate();
      // The API server logs an error for a connection that is cut before the end of its own handshake.
      socket.end().resume();
      const isTrusted = socket.authorized || this.#connection.insecureSkipTlsVerify === true;
      const code = String(socket.authorizationError);
      return {
        cause: isTrusted ? undefined : (causeOfCode[code] ?? "other-authority"),
        certificate,
      };
    } catch (error) {
      return { cause: causeOfFailure((error as NodeJS.ErrnoException).code) };
    }
  }

  #context(): SecureContext {
    const ca = this.#connection.certificates?.().ca;
    if (this.#trusted === undefined || this.#trusted.ca !== ca)
      this.#trusted = { ca, context: createSecureContext({ ca, allowPartialTrustChain: true }) };
    return this.#trusted.context;
  }
}

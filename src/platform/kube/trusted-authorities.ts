/** The certificate authorities that the command line trusts (K8S-30). */
import { readdirSync } from "node:fs";
import { delimiter, join } from "node:path";
import tls from "node:tls";
import { readCredentialIfThere } from "../process/index.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Where the distributions of Linux keep their authorities. Of the files only the first that exists counts. */
const linuxFiles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const linuxDirectories = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/** OpenSSL's note after a certificate that it is trusted for servers: SEQUENCE { SEQUENCE { serverAuth } }. */
const trustedForServers = Buffer.from("300c300a06082b06010505070301", "hex");

/** Those of the operating system, of Node, and of NODE_EXTRA_CA_CERTS, each once. Throws `InputLimitError`. */
export function systemAuthorities(env: Environment): string[] {
  const isLinux = process.platform === "linux";
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: listed, NODE_EXTRA_CA_CERTS: extra = "" } = env;
  const files = file ? [file] : isLinux ? linuxFiles : [];
  const directories = listed ? listed.split(delimiter) : isLinux ? linuxDirectories : [];
  // The stores of macOS and Windows are no files. Node reads them since 22.15.
  const stored = isLinux ? [] : ((tls as Partial<typeof tls>).getCACertificates?.("system") ?? []);
  const texts = [
    files.values().map(readCredentialIfThere).find(Boolean),
    ...[...directories.flatMap(filesIn), extra].map(readCredentialIfThere),
    ...stored,
    ...tls.rootCertificates,
  ];
  return [...new Set(bodiesIn(texts.join("\n")))].flatMap((body) =>
    asAnchors(pem("CERTIFICATE", body)),
  );
}

/** Before 22.9 Node ends a chain at an intermediate authority only if that is marked as trusted. */
export function asAnchors(authorities: string): string[] {
  const [major, minor = 0] = process.versions.node.split(".").map(Number);
  if (major !== 22 || minor >= 9) return [authorities];
  const marked = bodiesIn(authorities).map((body) => {
    const bytes = Buffer.concat([Buffer.from(body, "base64"), trustedForServers]);
    return pem("TRUSTED CERTIFICATE", bytes.toString("base64"));
  });
  return marked.length > 0 ? marked : [authorities];
}

function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isFile() || entry.isSymbolicLink())
      .map(({ name }) => join(directory, name));
  } catch {
    return [];
  }
}

function bodiesIn(text: string): string[] {
  const found = text.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END/g);
  return [...found].map(([, body = ""]) => body.replace(/\s/g, ""));
}

function pem(label: string, body: string): string {
  const lines = body.replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

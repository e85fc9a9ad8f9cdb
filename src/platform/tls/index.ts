/** Certificates, keys and the options of TLS. */
export {
  makeCertificateAuthority,
  makeSelfSigned,
  makeServerCertificate,
  type KeyPair,
} from "./certificates.ts";
export { followKeyPair, readKeyPair } from "./key-pair-files.ts";
export { prepareAtFirstCall } from "./late-certificate.ts";
export { parseTlsOptions, type TlsOptions, type TlsOptionsResult } from "./tls-options.ts";

/** Creates keys and certificates for servers on this machine with openssl, in a given directory. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/** The paths of a certificate authority's certificate and key. */
export interface Authority {
  certificate: string;
  key: string;
}

async function makeKey(file: string): Promise<void> {
  const options = ["-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:prime256v1"];
  await run("openssl", ["genpkey", ...options, "-out", file]);
}

/** Creates `ca.crt` and `ca.key` in `directory`. */
export async function makeAuthority(directory: string): Promise<Authority> {
  const authority = { certificate: join(directory, "ca.crt"), key: join(directory, "ca.key") };
  await makeKey(authority.key);
  const subject = ["-key", authority.key, "-subj", "/CN=realkube-ca", "-days", "3650"];
  const use = "keyUsage=critical,keyCertSign,cRLSign";
  await run("openssl", [
    "req",
    "-x509",
    "-new",
    ...subject,
    "-addext",
    use,
    "-out",
    authority.certificate,
  ]);
  return authority;
}

/** Creates `NAME.crt` and `NAME.key` in `directory` for a server with these `names` ("IP:127.0.0.1", "DNS:x"). */
export async function makeServerCertificate(
  authority: Authority,
  directory: string,
  name: string,
  names: string[],
): Promise<{ certificate: string; key: string }> {
  const made = { certificate: join(directory, `${name}.crt`), key: join(directory, `${name}.key`) };
  const request = join(directory, `${name}.csr`);
  const extensions = join(directory, `${name}.ext`);
  await makeKey(made.key);
  await run("openssl", ["req", "-new", "-key", made.key, "-subj", `/CN=${name}`, "-out", request]);
  const lines = ["basicConstraints=CA:FALSE", "extendedKeyUsage=serverAuth"];
  writeFileSync(extensions, [...lines, `subjectAltName=${names.join(",")}`, ""].join("\n"));
  const signer = ["-CA", authority.certificate, "-CAkey", authority.key, "-CAcreateserial"];
  const rest = ["-days", "3650", "-extfile", extensions, "-out", made.certificate];
  await run("openssl", ["x509", "-req", "-in", request, ...signer, ...rest]);
  return made;
}

/** Creates the key pair that signs the tokens of service accounts: `sa.key` and `sa.pub` in `directory`. */
export async function makeTokenKeys(
  directory: string,
): Promise<{ key: string; publicKey: string }> {
  const made = { key: join(directory, "sa.key"), publicKey: join(directory, "sa.pub") };
  await makeKey(made.key);
  await run("openssl", ["pkey", "-in", made.key, "-pubout", "-out", made.publicKey]);
  return made;
}

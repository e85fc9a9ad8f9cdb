/** The user's login at a registry, where `docker login`, `podman login` and their credential helpers keep it. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { isRecord, tryParseJson } from "../../base/index.ts";
import {
  homeDirectory,
  InputLimitError,
  inputLimits,
  programCall,
  readCredentialIfThere,
} from "../../platform/process/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface Login {
  /** Absent if the secret is an identity token. */
  readonly user?: string;
  readonly secret: string;
  /** Where it was found, for messages. */
  readonly source: string;
}

interface LoginFile {
  readonly auths?: Readonly<Record<string, Readonly<Record<string, unknown>> | null>> | null;
  readonly credHelpers?: Readonly<Record<string, string>> | null;
  readonly credsStore?: string;
}

/** The key of a registry in these files. */
export function loginKey(host: string): string {
  return host === "docker.io" ? "https://index.docker.io/v1/" : host;
}

/** In the order of containers-auth.json(5), which ends with Docker's file. */
function loginFiles(env: NodeJS.ProcessEnv): string[] {
  const home = homeDirectory(env);
  const ofPodman = [env["XDG_RUNTIME_DIR"], env["XDG_CONFIG_HOME"], join(home, ".config")];
  return [
    env["REGISTRY_AUTH_FILE"],
    env["DOCKER_CONFIG"] && join(env["DOCKER_CONFIG"], "config.json"),
    ...ofPodman.map((directory) => directory && join(directory, "containers", "auth.json")),
    !env["DOCKER_CONFIG"] && join(home, ".docker", "config.json"),
  ].filter((path): path is string => Boolean(path));
}

/** The login of a user who has neither Docker nor Podman. It names no host, so it is only for the one of `--registry`. */
export function loginOfEnvironment(env: NodeJS.ProcessEnv): Login | undefined {
  const { METALLB_REGISTRY_USER: user, METALLB_REGISTRY_PASSWORD: secret } = env;
  return user && secret ? { user, secret, source: "METALLB_REGISTRY_USER" } : undefined;
}

export function findLogin(host: string, path: string, env: NodeJS.ProcessEnv): Login | undefined {
  for (const file of loginFiles(env)) {
    const text = readCredentialIfThere(file)?.trim();
    if (!text) continue;
    const content = tryParseJson(text);
    if (!isRecord(content)) throw new UnreadableError(`${file} is not JSON: correct or remove it`);
    const { auths, credHelpers, credsStore } = content as LoginFile;
    const helper = credHelpers?.[loginKey(host)] ?? credHelpers?.[host] ?? credsStore;
    const login =
      (helper ? askHelper(helper, host, file, env) : undefined) ??
      storedLogin(auths, `${host}/${path}/`, file);
    if (login !== undefined) return login;
  }
  return undefined;
}

/** The entry with the longest path counts. Older keys are URLs, whose path means nothing. */
function storedLogin(auths: LoginFile["auths"], place: string, source: string): Login | undefined {
  const placeOf = (key: string): string =>
    key.replace(/^https?:\/\/([^/]+).*/, "$1").replace(/^index\.docker\.io$/, "docker.io");
  const entries = Object.entries(auths ?? {})
    .filter(([key]) => place.startsWith(`${placeOf(key)}/`))
    .sort(([a], [b]) => placeOf(b).length - placeOf(a).length);
  for (const [, entry] of entries) {
    const { auth, identitytoken, username, password } = entry ?? {};
    if (typeof identitytoken === "string" && identitytoken)
      return { secret: identitytoken, source };
    const pair = typeof auth === "string" ? Buffer.from(auth, "base64").toString() : "";
    const [, user = username, secret = password] = /^([^:]+):(.+)$/s.exec(pair) ?? [];
    if (typeof user === "string" && typeof secret === "string") return { user, secret, source };
  }
  return undefined;
}

/** No message contains the helper's output, which may be a secret. */
function askHelper(
  helper: string,
  host: string,
  file: string,
  env: NodeJS.ProcessEnv,
): Login | undefined {
  const source = `docker-credential-${helper}`;
  const { program, args, options } = programCall(source, ["get"], env);
  const { status, stdout, error } = spawnSync(program, args, {
    ...options,
    env,
    input: loginKey(host),
    encoding: "utf8",
    maxBuffer: inputLimits.programOutput.bytes,
    // A keychain may ask its user.
    timeout: 120_000,
  });
  const code = error && "code" in error ? String(error.code) : "killed";
  if (code === "ENOBUFS")
    throw new InputLimitError(`the output of ${source}`, undefined, inputLimits.programOutput);
  if (status === 0) {
    const { Username: user, Secret: secret } = (tryParseJson(stdout) ?? {}) as Record<
      string,
      string
    >;
    if (!secret) return undefined;
    return user && user !== "<token>" ? { user, secret, source } : { secret, source };
  }
  if (status !== null && /credentials not found/i.test(stdout)) return undefined;
  const why = status === null ? code : `exit status ${status}`;
  const fix = `log in again, or set METALLB_REGISTRY_USER and METALLB_REGISTRY_PASSWORD`;
  throw new UnreadableError(`${source}, which ${file} names, failed (${why}): ${fix}`);
}

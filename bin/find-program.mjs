/**
 * Finds programs of the operating system. A name alone proves little: busybox and others bring programs of the same names
 * that take other words, so each program is asked whose it is. Plain JavaScript for any Node, as it runs before all else.
 */
import { spawnSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";

/** What the program that is meant says of itself, and how to ask it; others are known by their name alone. */
const marks = {
  ip: { ask: ["-V"], says: /iproute2/ },
  nft: { ask: ["--version"], says: /^nftables/ },
  // The oldest that the lab and the tests have seen is that of Debian 12.
  kubectl: { ask: ["version", "--client"], says: /Client Version.*\bv1\.[2-9]\d\./ },
  openssl: { ask: ["version"], says: /^OpenSSL/ },
  curl: { ask: ["--version"], says: /^curl/ },
  diff: { ask: ["--version"], says: /GNU diffutils/ },
  unshare: { ask: ["--version"], says: /util-linux/ },
  setpriv: { ask: ["--version"], says: /util-linux/ },
  sysctl: { ask: ["--version"], says: /procps/ },
  pgrep: { ask: ["--version"], says: /procps/ },
  tcpdump: { ask: ["--version"], says: /^tcpdump/m },
  git: { ask: ["--version"], says: /^git version/ },
  ndisc6: { ask: ["-V"], says: /^ndisc6/ },
  // Where a distribution brings it in another form, its old name may be a script that only says so.
  chromium: {
    names: ["chromium", "chromium-browser", "google-chrome"],
    ask: ["--version"],
    says: /^(Chromium|Google Chrome) \d/m,
  },
};

/** A program that does not answer is not used. */
const longestAnswerMs = 30_000;

/**
 * Whether the program is there. One that stands behind another of its name comes first on the PATH from then on; those that
 * are not meant are named on stderr where there is no other.
 * @param {string} program
 * @returns {boolean}
 */
export function hasProgram(program) {
  const { names = [program], ask, says } = marks[program] ?? {};
  const directories = (process.env.PATH ?? "").split(delimiter);
  const found = names.flatMap((name) =>
    directories.map((directory) => resolve(directory, name)).filter(isExecutable),
  );
  if (ask === undefined) return found.length > 0;
  const others = [];
  for (const path of new Set(found)) {
    const answer = answerOf(path, ask);
    if (says.test(answer)) {
      if (others.length > 0) process.env.PATH = [dirname(path), ...directories].join(delimiter);
      return true;
    }
    others.push(`${path} is not the ${program} that is needed; it says: ${answer.split("\n")[0]}`);
  }
  for (const other of others) process.stderr.write(`metallb-ts: ${other}\n`);
  return false;
}

function isExecutable(path) {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function answerOf(path, ask) {
  const options = { encoding: "utf8", timeout: longestAnswerMs };
  const { stdout, stderr, error } = spawnSync(path, ask, options);
  return `${stdout ?? ""}${stderr ?? ""}`.trim() || (error?.message ?? "nothing");
}

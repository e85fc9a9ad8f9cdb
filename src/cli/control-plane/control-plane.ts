/** `metallb control-plane`: the program of the static pod that `metallb manifest control-plane` prints. */
import { hostname } from "node:os";
import { buildInfo } from "../../platform/process/build-stamp.ts";
import { createLogger } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import { UsageError, verbProgram } from "../terminal/verb-program.ts";
import { followKey, KeyFile, readSecret, writeKey } from "./key-file.ts";
import { podFlags, podSettings, kubeadmKeyFile } from "./pod-flags.ts";

const verb = {
  synopsis: "control-plane --address ADDRESS [flags]",
  examples: [
    "control-plane --address 192.168.1.200",
    "control-plane --address 192.168.1.200 --key-file /var/lib/rancher/k3s/server/token",
  ],
  about: `Holds the address on one of the nodes that run this program, without an API server. It needs NET_ADMIN and NET_RAW.
Exit status 0: it was stopped; 1: it cannot go on; 2: the command line or a file is wrong.`,
  insteadOfWords: "give the address by --address",
  flags: {
    ...podFlags,
    "write-key": {
      type: "string",
      value: "PATH",
      help: "only derive a key from the key file, and write it to this file",
    },
    follow: {
      type: "boolean",
      help: "with --write-key: write it again whenever the key file changes",
    },
  },
} as const;

export const runControlPlane = verbProgram(verb, async ({ flags, output }) => {
  const passwordFile = flags["bgp-password-file"];
  const settings = podSettings(
    flags,
    passwordFile && readSecret("bgp-password-file", passwordFile, 1),
  );
  const keyFile = new KeyFile(flags["key-file"] ?? kubeadmKeyFile, settings.addresses[0]!);
  const key = keyFile.read();
  if (flags["write-key"] !== undefined) {
    writeKey(flags["write-key"], key);
    if (flags.follow) await followKey(keyFile, key, flags["write-key"]);
    return 0;
  }
  if (flags.follow) throw new UsageError("--follow needs --write-key PATH");
  const logger = createLogger({ form: "modern", level: "info", write: output.out });
  logger.info({ ...buildInfo, addresses: settings.addresses.map(formatAddress), msg: "starting" });
  try {
    const { runControlPlanePod } = await import("../../speaker/control-plane/main.ts");
    await runControlPlanePod({
      ...settings,
      name: hostname(),
      key,
      readKey: () => keyFile.readAgain(),
      logger,
    });
    return 0;
  } catch (error) {
    logger.error({ op: "controlPlane", error, msg: "cannot go on" });
    return 1;
  }
});

/** The entry point of the bundle: `metallb VERB ...`. The controller and the speaker start without the code of the command line. */
import { basename } from "node:path";
import { loadDaemon } from "./daemons.ts";

/** A link with this name makes the program replace MetalLB's converter (MIG-1). */
const converter = "configmaptocrs";

const [, path = "", ...given] = process.argv;
const words = basename(path) === converter ? [converter, ...given] : given;
const [verb, ...flags] = words;
process.exitCode =
  verb === "controller" || verb === "speaker"
    ? await (
        await loadDaemon(verb)
      )(flags, process.env)
    : await (await import("./run-verb.ts")).runCommandLine(words, process.env);

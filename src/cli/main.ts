/** The entry point of the bundle: `metallb VERB ...`. The controller and the speaker start without the code of the command line. */
import { loadDaemon } from "./daemons.ts";

const [, path = "", ...words] = process.argv;
const [verb, ...flags] = words;
process.exitCode =
  verb === "controller" || verb === "speaker"
    ? await (
        await loadDaemon(verb)
      )(flags, process.env)
    : await (await import("./run-verb.ts")).runCommandLine(path, words);

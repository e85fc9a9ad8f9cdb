/**
 * For `node --import`: prints a JSON line for each file that the program loads. With `SIGNAL_AT`, the program gets SIGTERM
 * while it loads the file whose path ends so.
 */
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";
import vm from "node:vm";

// The bundles of the daemons are scripts, which no hook sees.
vm.Script = class extends vm.Script {
  constructor(source: string, options: vm.ScriptOptions) {
    super(source, options);
    console.log(JSON.stringify({ loaded: fileURLToPath(options.filename!) }));
  }
};

registerHooks({
  load(url, context, nextLoad) {
    const { SIGNAL_AT: ending } = process.env;
    if (url.startsWith("file:")) console.log(JSON.stringify({ loaded: fileURLToPath(url) }));
    if (ending !== undefined && url.endsWith(ending)) process.kill(process.pid, "SIGTERM");
    return nextLoad(url, context);
  },
});

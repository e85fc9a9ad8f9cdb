/** Prints the interfaces of its network namespace, with one line of JSON from netlink and one from a scan. */

import { scanNetworkInterfaces, watchNetworkInterfaces } from "../../src/platform/linux/index.ts";

const watch = watchNetworkInterfaces({
  onChange: (interfaces) => {
    process.stdout.write(`${JSON.stringify(interfaces)}\n`);
    process.stdout.write(`${JSON.stringify(scanNetworkInterfaces())}\n`);
    watch.close();
  },
  onFallback: (error) => process.stdout.write(`${error.message}\n`),
});

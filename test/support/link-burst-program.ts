/** Makes more links than netlink can queue while it does not read, then one more. Ends when the watch has shown that one. */

import { execFileSync } from "node:child_process";
import { watchNetworkInterfaces } from "../../src/platform/linux/index.ts";

const add = (names: readonly string[]): void => {
  const input = names.map((name) => `link add ${name}a type veth peer name ${name}b\n`).join("");
  execFileSync("ip", ["-batch", "-"], { input });
};

const deadline = setTimeout(() => process.exit(1), 20_000);
const steps = [
  { awaited: "lo", act: () => add(Array.from({ length: 100 }, (_, at) => `burst${at}`)) },
  { awaited: "burst99a", act: () => add(["late"]) },
  { awaited: "latea", act: () => clearTimeout(deadline) },
];
const watch = watchNetworkInterfaces({
  onChange: (interfaces) => {
    if (!interfaces.some(({ name }) => name === steps[0]?.awaited)) return;
    // In a later turn, because a gap that is found within one read does not stop the watch.
    const { act } = steps.shift()!;
    setImmediate(act);
    if (steps.length > 0) return;
    process.stdout.write(`${interfaces.filter(({ name }) => name.startsWith("burst")).length}\n`);
    watch.close();
  },
  onFallback: (error) => process.stdout.write(`${error.message}\n`),
});

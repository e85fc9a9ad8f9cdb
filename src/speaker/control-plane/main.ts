/** The program of the static pod that announces the address of the control plane. It needs no API server. */
import { servePlain } from "../../platform/http/index.ts";
import { keepHeapSmall, watchNetworkInterfaces } from "../../platform/linux/index.ts";
import { stopSignal } from "../../platform/process/index.ts";
import type { PodOptions } from "./control-plane-pod.ts";
import { podPages } from "./pod-pages.ts";
import { PodPlacer } from "./pod-placer.ts";
import { healthAddress } from "./settings.ts";

/** Runs until a signal. Rejects if a port is taken, or the node's address has changed: the kubelet then starts it again. */
export async function runControlPlanePod(options: PodOptions): Promise<void> {
  const failure = Promise.withResolvers<never>();
  const placer = new PodPlacer(options, failure.reject);
  const pages = { name: "health and metrics", flag: "node", port: healthAddress.port };
  const server = await servePlain({ ...pages, page: podPages(placer) });
  const watcher = watchNetworkInterfaces({
    onChange: (interfaces) => placer.setInterfaces(interfaces),
    onFallback: failure.reject,
  });
  placer.start();
  const ended = new AbortController();
  keepHeapSmall();
  try {
    const signal = await Promise.race([stopSignal(ended.signal), failure.promise]);
    options.logger.info({ op: "shutdown", signal, msg: "stopping" });
  } finally {
    ended.abort();
    watcher.close();
    await Promise.all([placer.close(), server.close()]);
  }
}

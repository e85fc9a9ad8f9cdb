/**
 * Asks the kube-proxy of this node, at its default ports. In a cluster where it has other ones or does not run, no speaker
 * finds it healthy, and so none reports a failed check to an owner (PORT-10).
 */
import { fetchText } from "../../platform/http/index.ts";
import { checkNetfilter, hasNftTable } from "../../platform/linux/index.ts";

const healthUrl = "http://127.0.0.1:10256/healthz";
const modeUrl = "http://127.0.0.1:10249/proxyMode";

const read = (url: string): Promise<string | undefined> =>
  fetchText(url, 2000).catch(() => undefined);

/** Undefined: it is healthy. Never rejects. */
export async function kubeProxyProblem(): Promise<string | undefined> {
  if ((await read(healthUrl)) === undefined)
    return `kube-proxy fails its health check (${healthUrl})`;
  // In this mode it does not notice a flushed ruleset for up to an hour.
  if ((await read(modeUrl)) !== "nftables" || checkNetfilter() !== undefined) return undefined;
  const hasRules = ([4, 6] as const).some((family) => hasNftTable({ family, name: "kube-proxy" }));
  return hasRules ? undefined : "another program has removed the nftables rules of kube-proxy";
}

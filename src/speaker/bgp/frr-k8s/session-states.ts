/** Follows the BGPSessionState objects in which frr-k8s reports the sessions of this node (FRK-10). */
import type { Peer } from "../../../model/config/index.ts";
import { formatAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { type KubeObject, resourceOf } from "../../../model/kube/index.ts";
import type { KubeClient } from "../../../platform/kube/index.ts";
import type { Logger } from "../../../platform/process/index.ts";
import { OptionalInformer } from "../../../daemon/index.ts";
import { neighborName } from "../groups.ts";
import type { FrrK8sSession } from "../../../model/speaker-api/index.ts";

interface BgpSessionState extends KubeObject {
  readonly status?: {
    readonly bgpStatus?: string;
    readonly bfdStatus?: string;
    readonly peer?: string;
    readonly vrf?: string;
  };
}

export interface SessionStatesOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly nodeName: string;
  /** The namespace of frr-k8s. */
  readonly namespace: string;
}

export class SessionStates {
  readonly #objects = new Map<string, BgpSessionState>();
  readonly #informer: OptionalInformer<BgpSessionState>;
  #isKnown = false;

  constructor({ client, logger, nodeName, namespace }: SessionStatesOptions) {
    const ref = resourceOf("BGPSessionState", namespace);
    this.#informer = new OptionalInformer<BgpSessionState>(client, ref, {
      logger,
      labelSelector: `frrk8s.metallb.io/node=${nodeName}`,
      onChange: (key, object) => {
        if (object === undefined) this.#objects.delete(key);
        else this.#objects.set(key, object);
      },
      onSettled: (how) => {
        this.#isKnown = how === "listed";
      },
    });
  }

  start(): void {
    this.#informer.start();
  }

  stop(): void {
    this.#informer.stop();
  }

  /** Undefined if frr-k8s does not report its sessions, or this speaker may not read them. */
  show(peers: readonly Peer[]): readonly FrrK8sSession[] | undefined {
    if (!this.#isKnown) return undefined;
    const sessions = [...this.#objects.values()].map(({ status = {} }) => ({
      peer: status.peer ?? "?",
      ...(status.vrf ? { vrf: status.vrf } : {}),
      state: status.bgpStatus ?? "unknown",
      bfd: status.bfdStatus ?? "N/A",
      ...groupOf(status, peers),
    }));
    return sessions.sort((a, b) => (a.peer < b.peer ? -1 : 1));
  }
}

/** frr-k8s writes an IPv6 address in full, and with `-` for `:` (FRK-10). */
function groupOf(
  { peer = "", vrf = "" }: NonNullable<BgpSessionState["status"]>,
  peers: readonly Peer[],
): Pick<FrrK8sSession, "group"> {
  const address = parseAddress(peer.replaceAll("-", ":"));
  const name = address === undefined ? peer : formatAddress(address);
  const group = peers.find(
    (peer) => neighborName(peer) === name && (peer.vrf ?? "") === vrf,
  )?.group;
  return group === undefined ? {} : { group };
}

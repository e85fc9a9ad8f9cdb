/** Faults of a Service that is the address of the API servers (CP-7). */
import { type ApiServer, writePermissionFix } from "../../../announce/api-servers/index.ts";
import { isShared } from "../../../announce/election/index.ts";
import { asksForApiServers, listed, servesClass } from "../../../model/features/index.ts";
import { aboutService, type ClusterFacts } from "../setup-finding.ts";
import { command, type ServiceView, viewService } from "../../../model/kube/index.ts";
import { familyOfText, formatAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { apiServersOf, leftOutServers, listsApiServers } from "../../plan/index.ts";
import { forEach, type SetupFault } from "../check.ts";
import { type Distribution, inTalosConfig } from "../distribution.ts";

interface Subject {
  readonly cluster: ClusterFacts;
  readonly service: ServiceView;
}

export const apiServerChecks = [
  forEach(
    ({ cluster }): Subject[] =>
      cluster ? apiServerServices(cluster).map((service) => ({ cluster, service })) : [],
    [
      {
        code: "DOC-38",
        title: "The certificate of an API server lacks the address of the API servers",
        needs: ["metallb", "apiServers"],
        find: missingInCertificates,
      },
      {
        code: "DOC-39",
        title: "The address of the API servers has no endpoints, or would fail over slowly",
        needs: ["metallb"],
        find: (facts) =>
          listsApiServers(facts.cluster.view, facts.service.key)
            ? [...otherFamily(facts), ...slowFailover(facts)]
            : [notFollowed(facts)],
      },
      {
        code: "DOC-58",
        title: "The address of the API servers leaves one of them out",
        needs: ["metallb"],
        find: leftOut,
      },
    ],
  ),
];

function apiServerServices({
  view,
  namespace,
  config,
  loadBalancerClass,
}: ClusterFacts): readonly ServiceView[] {
  return [...view.services.values()]
    .map(viewService)
    .filter((view) =>
      servesClass({ loadBalancerClass, migrated: config?.migrated }, view.loadBalancerClass),
    )
    .filter((view) => asksForApiServers(view, namespace));
}

/** The API servers whose certificates matter. None if no Service is their address. */
export function serversWithAddress(cluster: ClusterFacts): readonly ApiServer[] {
  const hasAddress = apiServerServices(cluster).some((service) => addressesOf(service).length > 0);
  return hasAddress ? apiServersOf(cluster.view) : [];
}

function addressesOf({ ingress }: ServiceView): readonly string[] {
  return ingress.flatMap(({ ip = "" }) => parseAddress(ip) ?? []).map(formatAddress);
}

function missingInCertificates({ cluster, service }: Subject): readonly SetupFault[] {
  return addressesOf(service).flatMap((ip) => {
    const lacking = [...(cluster.apiServerCertificates ?? [])].filter(
      ([, ips]) => !ips.includes(ip),
    );
    const [[first, has] = []] = lacking;
    if (has === undefined) return [];
    const servers = `${lacking.length === 1 ? "server" : "servers"} ${listed(lacking.map(([server]) => server))}`;
    return {
      severity: "warning",
      ...aboutService(service.key),
      evidence: `the certificate of ${first} is for ${listed(has) || "no IP address"}`,
      message: `the certificate of API ${servers} lacks ${ip}, so kubectl refuses to connect by this address`,
      fix: certificateFix(cluster.distribution, ip),
    } as const;
  });
}

function leftOut({ cluster, service }: Subject): readonly SetupFault[] {
  if (!listsApiServers(cluster.view, service.key)) return [];
  const [ip] = addressesOf(service);
  return leftOutServers(cluster.view, service.key).map(({ cause, message, fix }) => ({
    severity: "warning",
    ...aboutService(service.key),
    evidence: `it is no ready endpoint of the Service (${cause})`,
    message,
    fix: cause === "lacks-address" && ip ? certificateFix(cluster.distribution, ip) : fix,
  }));
}

function certificateFix(distribution: Distribution, ip: string): string {
  const inConfig = (program: string, unit: string): string =>
    `add ${ip} to the list tls-san in /etc/rancher/${program}/config.yaml on all servers, and restart ${unit}`;
  return {
    k3s: inConfig("k3s", "k3s"),
    rke2: inConfig("rke2", "rke2-server"),
    talos: `${inTalosConfig(`add ${ip} to cluster.apiServer.certSANs`)}, on each control plane node`,
    microk8s: `add ${ip} to the alt_names in /var/snap/microk8s/current/certs/csr.conf.template on each control plane node`,
    other: `with kubeadm, add ${ip} to apiServer.certSANs of the ClusterConfiguration (also in the ConfigMap kube-system/kubeadm-config); then on each control plane node in turn: move /etc/kubernetes/pki/apiserver.crt and apiserver.key away, run kubeadm init phase certs apiserver --config FILE, and restart the API server`,
  }[distribution];
}

function notFollowed({ cluster, service: { key, namespace, name } }: Subject): SetupFault {
  const events = command`kubectl describe service -n ${namespace} ${name}`;
  return {
    severity: "error",
    ...aboutService(key),
    evidence: `it has no EndpointSlice of the speakers, and Kubernetes lists ${apiServersOf(cluster.view).length} API servers`,
    message: "no speaker has written the API servers into its endpoints",
    fix: writePermissionFix,
    details: events,
  };
}

function otherFamily({ cluster, service }: Subject): readonly SetupFault[] {
  const [server] = apiServersOf(cluster.view);
  const family = (address: string): string => `IPv${familyOfText(address)}`;
  if (server === undefined) return [];
  return addressesOf(service)
    .filter((ip) => family(ip) !== family(server.address))
    .map((ip) => ({
      severity: "error",
      ...aboutService(service.key),
      evidence: `the API servers have ${family(server.address)} addresses, such as ${server.address}`,
      message: `its address ${ip} leads to no API server`,
      fix: `create the Service again with spec.ipFamilies: [${family(server.address)}]`,
    }));
}

function slowFailover({ cluster: { view }, service }: Subject): readonly SetupFault[] {
  const { key, namespace, name } = service;
  const endpoints = (view.slices.get(key) ?? []).flatMap((slice) => slice.endpoints ?? []);
  const onNodes = endpoints.filter(({ nodeName }) => nodeName !== undefined);
  if (onNodes.length < 2 || service.externalTrafficPolicy === "Local") return [];
  const fault = {
    severity: "warning",
    ...aboutService(key),
    message:
      "after a power cut, connections go to the dead API server until the endpoints have changed",
  } as const;
  if (isShared(service)) {
    const evidence = "it may share its address, so the owner can be a node without an API server";
    return [{ ...fault, evidence, fix: "remove the annotation allow-shared-ip" }];
  }
  if (onNodes.length < endpoints.length || onNodes.every(({ hints }) => hints?.forNodes)) return [];
  const patch = JSON.stringify({ spec: { externalTrafficPolicy: "Local" } });
  const evidence = "its endpoints have no hints for nodes, which Kubernetes keeps from 1.34 on";
  return [
    { ...fault, evidence, fix: command`kubectl patch service -n ${namespace} ${name} -p ${patch}` },
  ];
}

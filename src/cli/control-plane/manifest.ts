/** `metallb manifest control-plane`: prints the static pod that holds the address of the control plane (CP-9). */
import { basename, dirname } from "node:path";
import { stringify } from "yaml";
import { imagesOfManifest } from "../../setup/install/index.ts";
import { controlPlanePod, quoted } from "../../model/kube/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import { healthAddress, type PodSettings } from "../../speaker/control-plane/settings.ts";
import { readReleaseManifests } from "../files/release-manifests.ts";
import { UsageError, verbProgram } from "../terminal/verb-program.ts";
import { type PodFlags, podFlags, podSettings, kubeadmKeyFile } from "./pod-flags.ts";

const verb = {
  synopsis: "manifest control-plane --address ADDRESS [flags]",
  examples: [
    "manifest control-plane --address 192.168.1.200",
    "manifest control-plane --address 203.0.113.1 --bgp-peer 192.168.1.1 --peer-asn 64513 --my-asn 64512",
  ],
  about: `Prints a static pod that holds an address for the API servers, even before the cluster exists. Put the same file on
each control plane node. It contains no secret, and this command needs no cluster.
Exit status 0: it was printed; 2: the command line is wrong.`,
  flags: {
    ...podFlags,
    image: {
      type: "string",
      value: "IMAGE",
      help: "the speaker's image; default: that of this release",
    },
  },
} as const;

export const runManifest = verbProgram(verb, ({ flags: { image, ...flags }, words, output }) => {
  if (words.join(" ") !== "control-plane")
    throw new UsageError(
      "name the manifest: control-plane. For the others run metallb install --dry-run -o yaml",
    );
  if (image !== undefined && !/^[\w[][\w.:/@[\]-]*$/.test(image))
    throw new UsageError(
      `--image ${quoted(image)}: give a reference such as registry.example.com/metallb-ts/speaker:TAG`,
    );
  const pod = staticPod(
    flags,
    image ?? imagesOfManifest(readReleaseManifests("metallb-system").native).speaker,
  );
  output.out(stringify(pod, { aliasDuplicateObjects: false, lineWidth: 0, version: "1.1" }));
  return 0;
});

const derivedKey = "/key/derived";
/** Lets root read a file of another user. Containers get it by default, unlike DAC_READ_SEARCH, which also opens files outside of their mounts. */
const anyOwner = "DAC_OVERRIDE";
const mount = (name: string, readOnly = true): object => ({
  name,
  mountPath: `/${name}`,
  readOnly,
});

function hostFile(name: keyof PodFlags, path: string, type = "File"): object {
  if (!path.startsWith("/"))
    throw new UsageError(`--${name} ${quoted(path)}: give the absolute path on the nodes`);
  return { name, hostPath: { path, type } };
}

/**
 * Mounted at their own paths. The kubelet renews its certificate by a link to a new file beside it, and with kubeadm has none
 * until the address works, so that one's directory is mounted.
 */
function certificateFiles({ clientCertificate }: PodSettings): { volume: object; mount: object }[] {
  const { cert, key } = clientCertificate ?? {};
  const paths = { "client-cert": cert, "client-key": key === cert ? undefined : key };
  return (["client-cert", "client-key"] as const).flatMap((name) => {
    const path = paths[name];
    if (path === undefined) return [];
    const isRotated = basename(path) === "kubelet-client-current.pem";
    const mountPath = isRotated ? dirname(path) : path;
    const volume = hostFile(name, mountPath, isRotated ? "DirectoryOrCreate" : "File");
    return { volume, mount: { ...mount(name), mountPath } };
  });
}

/** The key file is a secret of the cluster, so the program that listens on the network gets only a key derived from it. */
function keyContainer(name: string, image: string, address: string, ...more: string[]): object {
  const flags = { address, "key-file": "/key-file", "write-key": derivedKey };
  const { args, ...rest } = container(name, image, flags, [anyOwner]);
  return {
    ...rest,
    args: [...args, ...more],
    volumeMounts: [mount("key-file"), mount("key", false)],
  };
}

function staticPod(flags: PodFlags, image: string): object {
  const { name, namespace, labels, annotation } = controlPlanePod;
  const settings = podSettings(flags);
  const address = settings.addresses.map(formatAddress).join();
  const passwordFile = flags["bgp-password-file"];
  const password = passwordFile === undefined ? [] : [hostFile("bgp-password-file", passwordFile)];
  const certificates = certificateFiles(settings);
  const given = {
    ...flags,
    address,
    "key-file": derivedKey,
    "client-cert": settings.clientCertificate?.cert,
    "client-key": settings.clientCertificate?.key,
    "bgp-password-file": passwordFile && "/bgp-password-file",
  };
  const readsFiles = password.length + certificates.length > 0;
  // Released manifests name the container so, and users have that name in their commands.
  const main = {
    ...container("holder", image, given, [
      "NET_ADMIN",
      "NET_RAW",
      ...(readsFiles ? [anyOwner] : []),
    ]),
    ports: [{ name: "metrics", containerPort: healthAddress.port }],
    volumeMounts: [
      mount("key"),
      ...password.map(() => mount("bgp-password-file")),
      ...certificates.map((file) => file.mount),
    ],
    resources: { requests: { cpu: "50m", memory: "96Mi" } },
    readinessProbe: { httpGet: { ...healthAddress, path: "/readyz" }, timeoutSeconds: 5 },
    livenessProbe: {
      httpGet: { ...healthAddress, path: "/healthz" },
      initialDelaySeconds: 30,
      timeoutSeconds: 5,
    },
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name,
      namespace,
      labels,
      annotations: { [annotation]: address, "kubectl.kubernetes.io/default-container": "holder" },
    },
    spec: {
      hostNetwork: true,
      priorityClassName: "system-node-critical",
      // For a static pod the kubelet knows only the number.
      priority: 2_000_001_000,
      terminationGracePeriodSeconds: 5,
      securityContext: { runAsUser: 0, seccompProfile: { type: "RuntimeDefault" } },
      initContainers: [keyContainer("derive-key", image, address)],
      containers: [
        main,
        {
          ...keyContainer("follow-key", image, address, "--follow"),
          resources: { requests: { cpu: "1m", memory: "32Mi" } },
        },
      ],
      volumes: [
        hostFile("key-file", flags["key-file"] ?? kubeadmKeyFile),
        { name: "key", emptyDir: { medium: "Memory" } },
        ...password,
        ...certificates.map(({ volume }) => volume),
      ],
    },
  };
}

function container(
  name: string,
  image: string,
  flags: Readonly<Record<string, string | readonly string[] | undefined>>,
  add: readonly string[],
): { readonly args: readonly string[]; readonly [field: string]: unknown } {
  return {
    name,
    image,
    imagePullPolicy: "IfNotPresent",
    command: ["/bin/metallb", "control-plane"],
    args: Object.entries(flags).flatMap(([flag, values = []]) =>
      [values].flat().map((value) => `--${flag}=${value}`),
    ),
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"], add },
    },
  };
}

/** Writes a pod's volumes and its service-account token below the pod's own directory. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Mount } from "./container-command.ts";
import { isMountable } from "./mount-script.ts";
import {
  ContainerConfigError,
  contentOf,
  type ReferencedObjects,
} from "./container-environment.ts";
import type { Container, Pod, Volume } from "./objects.ts";

const tokenDirectory = "/run/secrets/kubernetes.io/serviceaccount";

type Files = Record<string, string | Buffer>;

/** Writes all volumes, and returns the mounts of one container. */
export function prepareMounts(
  pod: Pod,
  container: Container,
  {
    directory,
    references,
    account,
  }: { directory: string; references: ReferencedObjects; account: Files },
): Mount[] {
  const mounts = (container.volumeMounts ?? [])
    .filter(({ mountPath }) => !mountPath.endsWith("/kubernetes.io/serviceaccount"))
    .map(({ name, mountPath: to }): Mount => {
      const volume = pod.spec.volumes?.find((candidate) => candidate.name === name);
      const refuse = (why: string) =>
        new ContainerConfigError(`cannot mount "${name}" on ${to}: ${why}`);
      if (!volume) throw refuse("no such volume");
      if (!isMountable(to))
        throw refuse(
          "mountPath must be an absolute path, and no directory that the lab's programs need",
        );
      return {
        from: writeFiles(join(directory, "volumes", name), filesOf(volume, references)),
        to,
      };
    });
  return [...mounts, { from: writeFiles(join(directory, "token"), account), to: tokenDirectory }];
}

/** Whether a volume of the pod contains the Secret or ConfigMap. */
export function usesReference(pod: Pod, kind: "secrets" | "configmaps", name: string): boolean {
  return (pod.spec.volumes ?? []).some(({ secret, configMap }) =>
    kind === "secrets" ? secret?.secretName === name : configMap?.name === name,
  );
}

/**
 * Updates mounted volumes after a change of their objects. If an object is deleted its files stay, as with the real
 * kubelet.
 */
export function renewVolumes(pod: Pod, directory: string, references: ReferencedObjects): void {
  for (const volume of pod.spec.volumes ?? []) {
    const place = join(directory, "volumes", volume.name);
    const [kind, name] = volume.secret
      ? (["secret", volume.secret.secretName] as const)
      : (["configmap", volume.configMap?.name ?? ""] as const);
    if (!existsSync(place) || contentOf(kind, name, references) === undefined) continue;
    const files = filesOf(volume, references);
    const kept = new Set(Object.keys(files).map((path) => path.split("/")[0]));
    writeFiles(place, files);
    for (const old of readdirSync(place)) {
      if (!kept.has(old)) rmSync(join(place, old), { recursive: true });
    }
  }
}

function filesOf({ name, secret, configMap }: Volume, references: ReferencedObjects): Files {
  const source = secret ?? configMap;
  if (source === undefined) return {};
  const [kind, wanted] = secret
    ? (["secret", secret.secretName] as const)
    : (["configmap", configMap?.name ?? ""] as const);
  const all = contentOf(kind, wanted, references);
  if (all === undefined && !source.optional) {
    const message = `MountVolume.SetUp failed for volume "${name}": ${kind} "${wanted}" not found`;
    throw new ContainerConfigError(message, "ContainerCreating");
  }
  const items = source.items ?? Object.keys(all ?? {}).map((key) => ({ key, path: key }));
  return Object.fromEntries(
    items.flatMap(({ key, path }) => (all?.[key] ? [[path, all[key]]] : [])),
  );
}

/** Returns the directory, which is created even if it stays empty. */
function writeFiles(directory: string, files: Files): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    // The file is replaced atomically, because a program may be reading it.
    writeFileSync(`${path}.new`, content);
    renameSync(`${path}.new`, path);
  }
  return directory;
}

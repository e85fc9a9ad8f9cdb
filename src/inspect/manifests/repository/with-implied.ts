/** Adds to each unit what its Helm releases and Gateways would make, and says what stays unseen (REPO-11). */
import { counted, firstFew } from "../../../base/index.ts";
import type { FileFinding } from "../file-finding.ts";
import {
  isService,
  type Manifest,
  type ManifestFile,
  metadataOf,
  objectTitle,
} from "../manifest.ts";
import { directoryOf, type FileTree } from "./file-tree.ts";
import { helmReleasesOf, wrapperRelease } from "./helm-releases.ts";
import { impliedByGateway, impliedByRelease } from "./implied-objects.ts";
import { topAt, type Unit } from "./units.ts";

export interface WithImplied {
  readonly units: readonly Unit[];
  readonly notes: readonly string[];
  /** About values that are beyond a limit. */
  readonly findings: readonly FileFinding[];
}

/** `passedOver` are the files without objects, among which are those with values. */
export function withImplied(
  given: readonly Unit[],
  tree: FileTree,
  passedOver: readonly ManifestFile[],
): WithImplied {
  const used = new Set<ManifestFile>();
  const refused = new Map<ManifestFile, FileFinding>();
  const titleOf = (manifest: Manifest): string => objectTitle(manifest, "default");
  const written = new Set(
    given.flatMap(({ manifests }) => manifests.filter(isService).map(titleOf)),
  );
  const unseen = new Set<string>();
  const units = given.map((unit) => {
    const sources = { beside: unit.manifests, tree, used, refused };
    const implied = unit.manifests.flatMap((manifest) => [
      ...impliedByGateway(manifest),
      ...helmReleasesOf(manifest, sources).flatMap((release) => {
        const objects = impliedByRelease(release);
        if (!objects.some(isService) && !/metallb/.test(release.chart)) unseen.add(release.name);
        return objects;
      }),
    ]);
    const added = implied.filter((manifest) => !written.has(titleOf(manifest)));
    return added.length === 0 ? unit : { ...unit, manifests: [...unit.manifests, ...added] };
  });
  for (const file of passedOver.filter((it) => !used.has(it))) {
    const release = wrapperRelease(file, tree, refused);
    const manifests = release === undefined ? [] : impliedByRelease(release);
    if (manifests.length === 0) continue;
    used.add(file);
    units.push({ ...topAt(directoryOf(file.name)), manifests, isBuilt: false, isPartial: false });
  }
  const names = new Set(
    units.flatMap(({ manifests }) =>
      manifests.filter(isImplied).map(({ object }) => metadataOf(object).name),
    ),
  );
  const unread = passedOver.filter(
    (file) => !used.has(file) && /^ +(?:type|serviceType): *["']?LoadBalancer\b/m.test(file.text),
  );
  const fix = "`helm template ... | metallb lint -` checks all of a chart";
  const notes = [
    names.size > 0 &&
      `${counted(names.size, "Service is", "Services are")} read from Helm values or Gateways, with guessed names and without ports or selectors: ${firstFew([...names])}`,
    unseen.size > 0 &&
      `charts are not rendered, so a Service that is a LoadBalancer by default or by unusual values is not seen in: ${firstFew([...unseen])}; ${fix}`,
    unread.length > 0 &&
      `not checked, as no HelmRelease or Application leads to these values or templates of a LoadBalancer: ${firstFew(unread.map(({ name }) => name))}`,
  ];
  return { units, notes: notes.filter((note) => note !== false), findings: [...refused.values()] };
}

function isImplied({ impliedBy }: Manifest): boolean {
  return impliedBy !== undefined;
}

/** Reads files as the clusters would get them: kustomizations are built, and the objects are sorted by cluster. */
import {fieldAt, firstFew } from "../../../base/index.ts";
import { shortenedTo } from "../../../model/kube/index.ts";
import { BuildFiles, type Gap } from "../kustomize/build-files.ts";
import { Builder, BuildLimitError } from "../kustomize/builder.ts";
import { placeOfPart } from "../kustomize/traced.ts";
import { asWarning, type FileFinding } from "../file-finding.ts";
import { isChecked, isConfiguration, isLoadBalancer, type Manifest, type ManifestFile } from "../manifest.ts";
import { looksOurs } from "../text-findings.ts";
import { clustersOf, type ClusterFiles } from "./clusters.ts";
import { directoryOf, isKustomization, treeOf, type FileTree } from "./file-tree.ts";
import { Units, type Unit } from "./units.ts";
import { withVariables } from "./variables.ts";
import { withImplied } from "./with-implied.ts";

export interface Repository {
  /** At least one. */
  readonly clusters: readonly ClusterFiles[];
  /** Objects for clusters that have no configuration of MetalLB. */
  readonly elsewhere: readonly Manifest[];
  /** The objects of each file that the kustomization beside it does not name. */
  readonly unused: readonly (readonly Manifest[])[];
  /** Findings about text that cannot be read, and about builds that fail. */
  readonly findings: readonly FileFinding[];
  /** Files in directories that contain no objects. */
  readonly passedOver: readonly string[];
  /** What was not examined. */
  readonly notes: readonly string[];
}

/** `tree` has the further files that the given ones may name. Throws only what that throws. */
export function readRepository(
  given: readonly ManifestFile[],
  tree: FileTree = treeOf(given),
): Repository {
  const files = new BuildFiles(tree);
  const units = new Units([...new Set([...given, ...patchedBy(given, tree)])], {
    files,
    builder: new Builder(files),
  });
  const unused = new Set(units.unused);
  const texts = [...new Set([...given, ...files.included])].filter(
    (file) => !isKustomization(file) && (files.included.has(file) || !files.inputs.has(file)),
  );
  const findings = texts.flatMap((text) => {
    const found = files.read(text).findings;
    return unused.has(text) ? found.map(asWarning) : found;
  });
  const passedOver = texts.filter((text) => files.read(text).passedOver.length > 0);
  const implied = withImplied(withVariables(units.all), tree, passedOver);
  const { clusters, elsewhere } = clustersOf(implied.units.map(withoutOtherProducts));
  const unapplied = units.unused.filter((file) => files.read(file).manifests.some(matters));
  const notes = [
    ...gapNotes(files.gaps),
    ...note(
      "not checked, as templates and values have to be rendered first",
      passedOver.filter(({ text }) => looksOurs(text)),
    ),
    ...note("not applied, as the kustomization does not name it", unapplied),
    ...note(
      "as the input is large, only kinds and names were read of other programs' objects in",
      texts.filter((text) => files.read(text).manifests.some(({ whole }) => whole)),
    ),
    ...implied.notes,
  ];
  return {
    clusters,
    elsewhere: elsewhere.flatMap(({ manifests }) => manifests),
    unused: units.unused.map((file) => files.read(file).manifests.filter(isChecked)),
    findings: [...findings, ...files.findings, ...implied.findings],
    passedOver: passedOver.map(({ name }) => name),
    notes,
  };
}

/** A patch means nothing alone. If the user names one, the kustomization beside it is built. */
function patchedBy(given: readonly ManifestFile[], tree: FileTree): readonly ManifestFile[] {
  const files = new BuildFiles(tree);
  const builder = new Builder(files);
  return given.flatMap((file) => {
    const isNamed = !file.isFound && file.name !== "-";
    const beside = isNamed ? files.kustomizationIn(directoryOf(file.name)) : undefined;
    if (beside === undefined || !beside.text.includes("patch")) return [];
    try {
      builder.build(beside);
    } catch (error) {
      if (!(error instanceof BuildLimitError)) throw error;
    }
    return files.inputs.has(file) ? [beside] : [];
  });
}

function matters(manifest: Manifest): boolean {
  return isConfiguration(manifest) || isLoadBalancer(manifest);
}

/** Other products have kinds named `Node` or `Service` too, and Kustomize keeps local configuration to itself. */
function withoutOtherProducts(unit: Unit): Unit {
  const isKept = ({ apiVersion, kind, object }: Manifest): boolean => {
    if (apiVersion.includes(".") && /^(?:Node|Namespace|Service|Secret|ConfigMap)$/.test(kind))
      return false;
    const local =
      unit.isBuilt &&
      fieldAt(object, "metadata", "annotations", "config.kubernetes.io/local-config");
    return !local || local === "false";
  };
  return { ...unit, manifests: unit.manifests.filter(isKept) };
}

function note(text: string, files: readonly ManifestFile[]): readonly string[] {
  return files.length === 0 ? [] : [`${text}: ${firstFew(files.map(({ name }) => name))}`];
}

/** What has to do with MetalLB comes first. */
function gapNotes(gaps: readonly Gap[]): readonly string[] {
  const texts = gaps.map(({ at, what }) => {
    const { file, line } = placeOfPart(at);
    return `${shortenedTo(150, what)} (${file}:${line})`;
  });
  const rank = (text: string): number => Number(!/metal-?lb/i.test(text));
  const sorted = [...new Set(texts)].sort((a, b) => rank(a) - rank(b));
  if (sorted.length === 0) return [];
  return [
    `not built, so not checked: ${firstFew(sorted)}; \`kustomize build DIRECTORY | metallb lint -\` checks all of a build`,
  ];
}

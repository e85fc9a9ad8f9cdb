/** Reads Kubernetes objects from files, kustomizations and repositories, with the position of each field. */
export { bgpTypeIn } from "./bgp-type.ts";
export { asWarning, type FileFinding, isBeyondLimit, placed, placedIn } from "./file-finding.ts";
export { isChecked, isConfiguration, isLoadBalancer, isOfMetalLb, isService, type Manifest, type ManifestFile, manifestSubject, metadataOf, objectTitle, type Position, textsIn } from "./manifest.ts";
export { largeInputBytes } from "./large-files.ts";
export { kubeVipContainers, otherProductOf } from "./other-products.ts";
export { type ReadManifests, readManifests } from "./read-manifests.ts";
export type { ClusterFiles } from "./repository/clusters.ts";
export { type FileTree, isBelow, kustomizationNames, treeOf } from "./repository/file-tree.ts";
export { helmReleasesOf } from "./repository/helm-releases.ts";
export { readRepository, type Repository } from "./repository/read-repository.ts";
export { withStoredServices } from "./repository/stored-services.ts";
export { asStored, resourceSetOf, withoutValues } from "./resource-set-of.ts";
export { isEncrypted, variableIn, withoutSops } from "./unknown-values.ts";

/** Makes the workloads of metallb-frr.yaml: those of metallb-native.yaml with an FRR in the speaker's pod. */
import { Document, parseAllDocuments, parseDocument, type YAMLMap, type YAMLSeq } from "yaml";

const written = { lineWidth: 120, flowCollectionPadding: false } as const;

/** Merges the texts of manifests/native/workloads.yaml and frr.yaml, with their comments. */
export function withFrr(workloads: string, frr: string): string {
  const parts = parseDocument(frr);
  const documents = parseAllDocuments(workloads) as Document[];
  const find = (kind: string): Document =>
    documents.find(
      (document) => document.get("kind") === kind && document.getIn(["spec", "template"]),
    )!;
  const pod = ["spec", "template", "spec"];
  const container = [...pod, "containers", 0];
  const [controller, speaker] = [find("Deployment"), find("DaemonSet")];
  const add = (to: Document, path: readonly unknown[], from: readonly string[]): void => {
    const { items } = parts.getIn(from, true) as YAMLSeq;
    (to.getIn(path, true) as YAMLSeq).items.push(...items);
  };
  for (const document of [controller, speaker]) add(document, [...container, "env"], ["env"]);
  add(speaker, [...container, "env"], ["speaker", "env"]);
  add(speaker, [...container, "volumeMounts"], ["speaker", "volumeMounts"]);
  add(speaker, [...pod, "containers"], ["containers"]);
  const spec = speaker.getIn(pod, true) as YAMLMap;
  const at = spec.items.findIndex(({ key }) => String(key) === "containers");
  spec.items.splice(
    at,
    0,
    speaker.createPair("shareProcessNamespace", true),
    speaker.createPair("initContainers", parts.get("initContainers", true)),
  );
  const volumes = speaker.getIn([...pod, "volumes"], true) as YAMLSeq;
  const names = parts.toJS().volumes as string[];
  const startup = { name: "frr-startup", configMap: { name: "frr-startup" } };
  for (const volume of [startup, ...names.map((name) => ({ name, emptyDir: {} }))]) {
    volumes.add(speaker.createNode(volume));
  }
  return [startupText(parts), ...documents.map((document) => document.toString(written))]
    .map((text) => text.replace(/^---\n/, ""))
    .join("---\n");
}

function startupText(parts: Document): string {
  const metadata = { name: "frr-startup", namespace: "metallb-system" };
  const object = new Document({ apiVersion: "v1", kind: "ConfigMap", metadata });
  (object.contents as YAMLMap).add(object.createPair("data", parts.get("startup", true)));
  return object.toString(written);
}

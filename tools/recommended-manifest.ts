/** Makes the workloads of metallb-recommended.yaml: those of metallb-native.yaml with all options for production. */
import { type Document, parseAllDocuments } from "yaml";

/** Variables and not flags, as in the chart: MetalLB's speaker ignores them. */
const speakerSettings = {
  METALLB_LAYER2_RESPONDER: "auto",
  METALLB_KEEP_CONNECTIONS: "true",
  METALLB_NODE_FAILOVER: "true",
  METALLB_ANSWER_PING: "true",
  METALLB_REFUSE_CLOSED_PORTS: "true",
};

export function withRecommendedOptions(workloads: string): string {
  const documents = parseAllDocuments(workloads) as Document[];
  const find = (kind: string): Document =>
    documents.find((document) => document.get("kind") === kind)!;
  const [controller, speaker] = [find("Deployment"), find("DaemonSet")];
  const container = ["spec", "template", "spec", "containers", 0];
  controller.setIn(["spec", "replicas"], 2);
  for (const [name, value] of Object.entries(speakerSettings))
    speaker.addIn([...container, "env"], speaker.createNode({ name, value }));
  const capabilities = speaker.createNode(["BPF", "NET_ADMIN", "NET_RAW"]);
  speaker.setIn([...container, "securityContext", "capabilities", "add"], capabilities);
  return documents
    .map((document) => document.toString({ lineWidth: 120 }).replace(/^---\n/, ""))
    .join("---\n");
}

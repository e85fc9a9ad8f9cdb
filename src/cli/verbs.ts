/** All verbs of the command line. Each is loaded only when it is called. */
import type { CliFlags, CliVerb } from "./terminal/command-line.ts";

type Program = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number> | number;

export interface Verb {
  readonly summary: string;
  /** The program runs in the cluster, and continues if its log cannot be written. */
  readonly isService?: true;
  readonly load: () => Promise<Program>;
  /** The words and flags of the verb. The programs' flags differ from kubectl's. */
  readonly define?: () => Promise<CliVerb<CliFlags>>;
}

export const verbs: Readonly<Record<string, Verb>> = {
  controller: {
    summary: "give addresses to Services (the program of the Deployment)",
    isService: true,
    load: async () => (await import("../controller/index.ts")).runController,
  },
  speaker: {
    summary: "announce addresses from this node (the program of the DaemonSet)",
    isService: true,
    load: async () => (await import("../speaker/index.ts")).runSpeaker,
  },
  "frr-metrics": {
    summary: "show the metrics of the FRR in the speaker's pod (its container frr-metrics)",
    isService: true,
    load: async () => (await import("../speaker/frr-metrics/main.ts")).runFrrMetrics,
  },
  "cp-tool": {
    summary: "copy a file out of the speaker's image (for init containers)",
    load: async () => (await import("./cp-tool.ts")).runCpTool,
  },
  "apply-values": {
    summary:
      "write the pools and peers of a Helm release's values (the program of the chart's Job)",
    load: async () => (await import("./apply-values.ts")).runApplyValues,
    define: async () => (await import("./apply-values.ts")).verb,
  },
  apiserver: {
    summary: "run the embedded Kubernetes API server, for development only",
    load: async () => (await import("./apiserver.ts")).runApiServer,
    define: async () => (await import("./apiserver.ts")).verb,
  },
  demo: {
    summary: "run the tutorial in network namespaces on this machine",
    load: async () => (await import("./demo.ts")).runDemo,
    define: async () => (await import("./demo.ts")).verb,
  },
  lint: {
    summary: "find errors in configuration files, without a cluster",
    load: async () => (await import("./lint.ts")).runLint,
    define: async () => (await import("./lint.ts")).verb,
  },
  migrate: {
    summary: "convert a ConfigMap to custom resources, and show which Services would be affected",
    load: async () => (await import("./migrate/migrate.ts")).runMigrate,
    define: async () => (await import("./migrate/migrate.ts")).verb,
  },
  configmaptocrs: {
    summary: "the same with the flags and files of MetalLB's own converter",
    load: async () => (await import("./migrate/configmaptocrs.ts")).runConfigMapToCrs,
  },
  plan: {
    summary:
      "show which address each Service would have and which node would announce it, and what a change would break",
    load: async () => (await import("./plan/plan.ts")).runPlan,
    define: async () => (await import("./plan/plan.ts")).verb,
  },
  explain: {
    summary: "explain why a Service has its address or none, and why each node announces it or not",
    load: async () => (await import("./explain/explain.ts")).runExplain,
    define: async () => (await import("./explain/explain.ts")).verb,
  },
  members: {
    summary: "show which speakers are alive, as each speaker sees it",
    load: async () => (await import("./members/members.ts")).runMembers,
    define: async () => (await import("./members/members.ts")).verb,
  },
  status: {
    summary: "show how speakers answer ARP and NDP, their wire checks and BGP sessions",
    load: async () => (await import("./status/status.ts")).runStatus,
    define: async () => (await import("./status/status.ts")).verb,
  },
  doctor: {
    summary:
      "say whether all is well with Services, speakers and nodes, and how to fix what is not",
    load: async () => (await import("./doctor/doctor.ts")).runDoctor,
    define: async () => (await import("./doctor/doctor.ts")).verb,
  },
  evacuate: {
    summary: "take all addresses away from a node before its maintenance",
    load: async () => (await import("./evacuate/evacuate.ts")).runEvacuate,
    define: async () => (await import("./evacuate/evacuate.ts")).evacuateVerb,
  },
  restore: {
    summary: "let a node announce addresses again",
    load: async () => (await import("./evacuate/evacuate.ts")).runRestore,
    define: async () => (await import("./evacuate/evacuate.ts")).restoreVerb,
  },
  prepare: {
    summary: "set what kube-proxy needs, such as strictARP, and restart its pods",
    load: async () => (await import("./prepare.ts")).runPrepare,
    define: async () => (await import("./prepare.ts")).verb,
  },
  version: {
    summary: "print the version and the commit of the build",
    load: async () => (await import("./version.ts")).runVersion,
    define: async () => (await import("./version.ts")).verb,
  },
  completion: {
    summary: "print a script that completes command lines in bash, zsh or fish",
    load: async () => (await import("./completion/completion.ts")).runCompletion,
    define: async () => (await import("./completion/completion.ts")).verb,
  },
};

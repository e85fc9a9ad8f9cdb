/** All verbs of the command line. Each is loaded only when it is called. */
import { loadDaemon } from "./daemons.ts";
import type { CliFlags, CliVerb } from "./terminal/command-line.ts";
import type { VerbProgram } from "./terminal/verb-program.ts";

type Program = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number> | number;

export interface Verb {
  readonly summary: string;
  /** The program runs in the cluster, and continues if its log cannot be written. */
  readonly isService?: true;
  readonly load: () => Promise<Program>;
  /** The words and flags of the verb. The programs' flags differ from kubectl's. */
  readonly define?: () => Promise<CliVerb<CliFlags>>;
}

/** A verb with flags in kubectl's style. */
function command(summary: string, load: () => Promise<VerbProgram>): Verb {
  return { summary, load, define: async () => (await load()).verb };
}

/** By task, in the order of the help. */
export const verbGroups: Readonly<Record<string, Readonly<Record<string, Verb>>>> = {
  "Look at a cluster": {
    top: command(
      "watch Services, nodes, pools and BGP sessions in the terminal, problems first",
      async () => (await import("./top/top.ts")).runTop,
    ),
    ui: command(
      "watch them in the browser, or write a snapshot for a bug report",
      async () => (await import("./ui/ui.ts")).runUi,
    ),
    doctor: command(
      "say whether all is well with Services, speakers and nodes, and how to fix what is not",
      async () => (await import("./doctor/doctor.ts")).runDoctor,
    ),
    status: command(
      "show how speakers answer ARP and NDP, their wire checks and BGP sessions",
      async () => (await import("./status/status.ts")).runStatus,
    ),
    explain: command(
      "explain why a Service has its address or none, and why each node announces it or not",
      async () => (await import("./explain/explain.ts")).runExplain,
    ),
    history: command(
      "show what has happened to addresses and nodes in the last weeks",
      async () => (await import("./history/history.ts")).runHistory,
    ),
    members: command(
      "show which speakers are alive, as each speaker sees it",
      async () => (await import("./members/members.ts")).runMembers,
    ),
  },
  "Check a change before you apply it": {
    lint: command(
      "find errors in configuration files, without a cluster",
      async () => (await import("./lint.ts")).runLint,
    ),
    plan: command(
      "show which address each Service would have and which node would announce it, and what a change would break",
      async () => (await import("./plan/plan.ts")).runPlan,
    ),
  },
  "Set up and maintain": {
    install: command(
      "install or upgrade metallb-ts, or replace MetalLB, and prove that an address works",
      async () => (await import("./install/install.ts")).runInstall,
    ),
    uninstall: command(
      "remove metallb-ts from the cluster and its nodes, and keep the pools",
      async () => (await import("./install/uninstall.ts")).runUninstall,
    ),
    manifest: command(
      "print a static pod that holds an address for the API servers, even before the cluster exists",
      async () => (await import("./control-plane/manifest.ts")).runManifest,
    ),
    prepare: command(
      "set what kube-proxy needs, such as strictARP, and restart its pods",
      async () => (await import("./prepare.ts")).runPrepare,
    ),
    evacuate: command(
      "take all addresses away from a node before its maintenance",
      async () => (await import("./evacuate/evacuate.ts")).runEvacuate,
    ),
    restore: command(
      "let a node announce addresses again",
      async () => (await import("./evacuate/evacuate.ts")).runRestore,
    ),
    migrate: command(
      "convert another load balancer or a ConfigMap, and show which Services would be affected",
      async () => (await import("./migrate/migrate.ts")).runMigrate,
    ),
    configmaptocrs: {
      summary: "the same with the flags and files of MetalLB's own converter",
      load: async () => (await import("./migrate/configmaptocrs.ts")).runConfigMapToCrs,
    },
  },
  "Try it without a cluster": {
    demo: command(
      "run the tutorial in network namespaces on this machine",
      async () => (await import("./demo.ts")).runDemo,
    ),
    apiserver: command(
      "run the embedded Kubernetes API server, for development only",
      async () => (await import("./apiserver.ts")).runApiServer,
    ),
  },
  "This program": {
    version: command(
      "print the version and the commit of the build",
      async () => (await import("./version.ts")).runVersion,
    ),
    completion: command(
      "print a script that completes command lines in bash, zsh or fish",
      async () => (await import("./completion/completion.ts")).runCompletion,
    ),
  },
  "Started by manifests and the chart": {
    controller: {
      summary: "give addresses to Services (the program of the Deployment)",
      isService: true,
      load: () => loadDaemon("controller"),
    },
    speaker: {
      summary: "announce addresses from this node (the program of the DaemonSet)",
      isService: true,
      load: () => loadDaemon("speaker"),
    },
    "control-plane": {
      ...command(
        "hold the address of the control plane (the program of that static pod)",
        async () => (await import("./control-plane/control-plane.ts")).runControlPlane,
      ),
      isService: true,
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
    "hold-connections": command(
      "keep this node from resetting connections of other nodes (while install replaces MetalLB)",
      async () => (await import("./hold-connections.ts")).runHoldConnections,
    ),
    "apply-values": command(
      "write the pools and peers of a Helm release's values (the program of the chart's Job)",
      async () => (await import("./apply-values.ts")).runApplyValues,
    ),
  },
};

export const verbs: Readonly<Record<string, Verb>> = Object.fromEntries(
  Object.values(verbGroups).flatMap((group) => Object.entries(group)),
);

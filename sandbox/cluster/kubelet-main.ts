/** The program of a lab node: `kubelet-main.ts OPTIONS.json`. It is the first process of its node. */
import { readFileSync } from "node:fs";
import { KubeClient } from "../../src/platform/kube/index.ts";
import { traceSources } from "../../src/platform/process/index.ts";
import { runKubelet } from "./kubelet.ts";
import type { KubeletOptions } from "./pod-worker.ts";

traceSources();
const options = JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as KubeletOptions;
const source = { kubeconfig: options.kubeconfig, env: process.env };
await runKubelet(KubeClient.fromEnvironment(source), options);

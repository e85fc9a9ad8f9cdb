/**
 * The fields of a Service that users write. A mistyped field leaves the Service without an address, or kubectl refuses
 * it.
 */
import type { Schema } from "../../model/schema/index.ts";

const text: Schema = { type: "string" };
const texts: Schema = { type: "array", items: text };
const whole: Schema = { type: "integer" };
const flag: Schema = { type: "boolean" };
const choice = (...words: string[]): Schema => ({ type: "string", enum: words });

const port: Schema = {
  type: "object",
  properties: {
    appProtocol: text,
    name: text,
    nodePort: whole,
    port: whole,
    protocol: choice("TCP", "UDP", "SCTP"),
    targetPort: { "x-kubernetes-int-or-string": true },
  },
};

const spec: Schema = {
  type: "object",
  properties: {
    allocateLoadBalancerNodePorts: flag,
    clusterIP: text,
    clusterIPs: texts,
    externalIPs: texts,
    externalName: text,
    externalTrafficPolicy: choice("Cluster", "Local"),
    healthCheckNodePort: whole,
    internalTrafficPolicy: choice("Cluster", "Local"),
    ipFamilies: { type: "array", items: choice("IPv4", "IPv6") },
    ipFamilyPolicy: choice("SingleStack", "PreferDualStack", "RequireDualStack"),
    loadBalancerClass: text,
    loadBalancerIP: text,
    loadBalancerSourceRanges: texts,
    ports: { type: "array", items: port },
    publishNotReadyAddresses: flag,
    selector: { type: "object", additionalProperties: text },
    sessionAffinity: choice("ClientIP", "None"),
    sessionAffinityConfig: { type: "object" },
    trafficDistribution: text,
    type: choice("ClusterIP", "ExternalName", "LoadBalancer", "NodePort"),
  },
};

/** The list is not complete, as later versions of Kubernetes may have more fields. */
export const serviceSchema: Schema = {
  type: "object",
  properties: { apiVersion: text, kind: text, metadata: { type: "object" }, spec },
};

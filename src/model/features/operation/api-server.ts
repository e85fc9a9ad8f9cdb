/** `metallb-ts/api-server`: the endpoints of a Service follow the API servers (CP-1). */
import { fieldAt } from "../../../base/index.ts";
import type { ObjectProblem } from "../../config/index.ts";
import { nodeSubject } from "../../kube/index.ts";
import type { StatusResponse } from "../../speaker-api/index.ts";
import { flagWords, noEffect, type OwnSetting, settingProblem } from "../own-annotations.ts";
import { describeFeature, type WrittenService } from "../description.ts";
import type { FeatureProblem } from "../problem.ts";
import { strayPorts } from "./api-server-ports.ts";

export const apiServerSetting: OwnSetting = {
  name: "metallb-ts/api-server",
  code: "OWN-30",
  ...flagWords,
};

/** Why the annotation has no effect. Undefined if it has one, or there is none. `home` is MetalLB's namespace. */
export function apiServerProblem(service: WrittenService, home: string): ObjectProblem | undefined {
  const value = service.annotations[apiServerSetting.name];
  if (value !== "true") return settingProblem(apiServerSetting, value);
  const problem = (reason: string, fix: string): ObjectProblem =>
    noEffect({ ...apiServerSetting, fix }, value, reason);
  // Otherwise anyone who may create a Service anywhere could open the API server to the network of any pool.
  if (service.namespace !== home)
    return problem(`the Service is not in namespace ${home}`, `create it in namespace ${home}`);
  if (service.type !== "LoadBalancer")
    return problem(`spec.type is ${service.type}`, "set spec.type: LoadBalancer");
  if (Object.keys(service.selector).length > 0)
    return problem("the Service has a selector", "remove spec.selector");
  return undefined;
}

export function asksForApiServers(service: WrittenService, home: string): boolean {
  const isSet = service.annotations[apiServerSetting.name] === "true";
  return isSet && apiServerProblem(service, home) === undefined;
}

export const apiServerFeature = describeFeature({
  title: "an address for the API servers",
  page: "guides/api-server.md",
  annotations: {
    "metallb-ts/api-server": {
      on: "Service",
      values: "`true`, `false`",
      effect:
        "The endpoints of a Service in MetalLB's namespace are the API servers that are ready.",
    },
  },
  writes: {
    "metallb-ts/left-out": {
      on: "EndpointSlice",
      values: "JSON",
      effect: "For the address of each API server that is not a ready endpoint, the cause.",
    },
  },
  problems: {
    blind: {
      code: "DOC-59",
      title: "A speaker cannot tell which API servers are ready",
      severity: "warning",
      op: "checkApiServer",
      find: blindCheck,
    },
  },
  codes: {
    "HINT-13": "A port of the API servers' Service is meant for another program",
    "OWN-30": "`metallb-ts/api-server` has a wrong value, or no effect on its Service",
  },
  checkService: apiServerProblem,
  checkObject({ apiVersion, kind, object }) {
    const setting = fieldAt(object, "metadata", "annotations", apiServerSetting.name);
    return apiVersion === "v1" && kind === "Service" && setting === "true"
      ? strayPorts(object)
      : [];
  },
  events: {
    ApiServersNotFollowed: {
      on: "Service",
      type: "Warning",
      by: "speaker",
      when: "`metallb-ts/api-server` has no effect, or the endpoints cannot be written. The event says why",
    },
  },
  permissions: [
    {
      by: "speaker",
      verbs: ["create", "update", "delete"],
      resource: "endpointslices",
      manifest: "api-server-address.yaml",
      why: "to write the API servers into the Service's endpoints",
    },
  ],
  leftovers: {
    labelled: [
      {
        kind: "EndpointSlice",
        label: "endpointslice.kubernetes.io/managed-by",
        value: "api-servers.metallb-ts",
      },
    ],
  },
});

function blindCheck({ self, apiServers }: StatusResponse): readonly FeatureProblem[] {
  if (!apiServers?.blind) return [];
  const { cause, error: evidence } = apiServers.blind;
  const message =
    "its check of the API servers is blind: none passes, so it would not notice one that loses etcd";
  const fix =
    cause === "token"
      ? "delete the speaker's pod, which renews its token; with 403, restore the ClusterRoleBinding system:public-info-viewer"
      : "unless all API servers are down, check the node's clock, and that it reaches their port";
  const logMessage = "cannot tell which API servers are ready";
  return [{ subject: nodeSubject(self), message, evidence, fix, logMessage }];
}

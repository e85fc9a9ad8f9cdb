/** A Lease says which controller allocates, so a second one can stand by. */
import { describeFeature } from "../description.ts";

export const secondControllerFeature = describeFeature({
  title: "a second controller",
  page: "getting-started/install.md#two-controllers",
  writes: {
    "metallb-ts/controller-takeovers": {
      on: "Service",
      values: "a number",
      effect:
        "Counted up on a waiting Service after a controller has failed, so that a late write of that one is refused.",
    },
    "metallb-ts/standby": {
      on: "Lease",
      values: "the identity of a controller",
      effect:
        "A second controller stands by, so the holder keeps renewing the Lease, at rest every 5 s.",
    },
  },
  option: {
    summary: "A second controller stands by",
    manifests: "`kubectl scale`",
    chartValue: "controller.replicas",
    controllers: 2,
    recommended: {
      exceptions: "on a single node",
      obstacle: ({ nodeCount }) =>
        nodeCount === 1
          ? { effect: "off", text: "a second controller: there is only one node" }
          : undefined,
    },
  },
  permissions: [
    {
      by: "controller",
      verbs: ["create", "get", "list", "update", "watch"],
      resource: "leases",
      why: "so that only one controller allocates, also during a rollout",
    },
  ],
  leftovers: { named: [{ kind: "Lease", name: "metallb-controller" }] },
});

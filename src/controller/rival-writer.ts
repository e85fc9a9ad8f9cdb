/** Finds the name of another program that writes the status of a Service, for an event. */
import { type EventNote, type KubeObject, type Service, shortened } from "../model/kube/index.ts";

export interface ManagedObject {
  readonly metadata: KubeObject["metadata"] & {
    readonly managedFields?: readonly {
      readonly manager?: string;
      readonly subresource?: string;
      readonly time?: string;
    }[];
  };
}

/** The name in `managedFields` for writes of this controller and of MetalLB's. */
const ownName = "controller";

/** The program that wrote the status last; undefined if it has the name of this controller, or none is recorded. */
export function statusWriterOf({ metadata }: ManagedObject): string | undefined {
  const writes = (metadata.managedFields ?? []).filter(
    ({ subresource }) => subresource === "status",
  );
  const last = writes.toSorted((a, b) => ((a.time ?? "") < (b.time ?? "") ? 1 : -1))[0]?.manager;
  return last === ownName ? undefined : last;
}

export function rivalNote(service: Service, writer = "somebody else"): Omit<EventNote, "object"> {
  const ingress = service.status?.loadBalancer?.ingress ?? [];
  const shown = shortened(ingress.map(({ ip, hostname = "" }) => ip ?? hostname).join(" "));
  const what = shown === "" ? "empties the status" : `writes ${shown} into the status`;
  const fix =
    "let one of the two serve this Service: by spec.loadBalancerClass, or by switching the other one off";
  const message = `"${writer}" ${what} that this controller writes, which now waits 10 s each time; ${fix}`;
  return { type: "Warning", reason: "StatusOverwritten", message };
}

/** Finds the permissions that the user lacks before the first write (SETUP-15). */
import { firstFew, type ProblemWithFix } from "../../base/index.ts";
import { type Kind, resourceOf, type ResourceRef } from "../../model/kube/index.ts";
import { refuse } from "./dialogue.ts";
import type { ReleaseObject } from "./release-objects.ts";
import { refOf } from "./requests.ts";
import { type SetupStep, step, StepError, type Steps, together } from "./steps.ts";

/** The `resourceAttributes` of a review. */
export interface AccessNeed {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource?: string | undefined;
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
}

function needOf(verb: string, { group, plural, namespace }: ResourceRef, name?: string) {
  return { verb, group, resource: plural, namespace, name } satisfies AccessNeed;
}

export function needsOf(verb: string, objects: readonly ReleaseObject[]): AccessNeed[] {
  return objects.map((object) => needOf(verb, refOf(object), object.metadata.name));
}

/** For objects that a run creates and deletes. A role cannot limit `create` to names. */
export function temporaryNeeds(objects: readonly ReleaseObject[]): AccessNeed[] {
  return [
    ...objects.map((object) => needOf("create", refOf(object))),
    ...needsOf("delete", objects),
  ];
}

/** For all objects of these kinds. */
export function needsOfKinds(verb: string, kinds: readonly Kind[], place?: string): AccessNeed[] {
  return kinds.map((kind) => needOf(verb, resourceOf(kind, place)));
}

function* isAllowed(resourceAttributes: AccessNeed): Steps<boolean> {
  const ref = resourceOf("SelfSubjectAccessReview");
  const review = yield* step("create", ref, { spec: { resourceAttributes } });
  return (review as { status?: { allowed: boolean } }).status?.allowed === true;
}

/** It asks for whole kinds first, which is enough for an administrator. */
function* denied(needs: readonly AccessNeed[]): Steps<AccessNeed[]> {
  const byKind = Map.groupBy(needs, (need) => JSON.stringify({ ...need, name: undefined }));
  const parts = [...byKind.values()].map(function* (same) {
    if (yield* isAllowed({ ...same[0]!, name: undefined })) return [];
    const lacking: AccessNeed[] = [];
    for (const need of same) if (!need.name || !(yield* isAllowed(need))) lacking.push(need);
    return lacking;
  });
  return (yield* together(parts)).flat();
}

type RoleRule = Partial<
  Record<"apiGroups" | "resources" | "verbs" | "resourceNames", readonly string[]>
>;

/** Who writes a role or a binding needs `escalate` or `bind`, or has all that the role allows. */
function* deniedGrants(
  written: readonly ReleaseObject[],
  all: readonly ReleaseObject[],
): Steps<AccessNeed[]> {
  const grants = written.flatMap((object) => {
    const { roleRef } = object as { roleRef?: { kind: Kind; name: string } };
    if (!roleRef && !object.rules) return [];
    const { kind, name } = roleRef ?? { kind: object.kind, name: object.metadata.name };
    const { namespace } = object.metadata;
    const need = needOf(roleRef ? "bind" : "escalate", resourceOf(kind, namespace), name);
    const role = all.find((it) => it.kind === kind && it.metadata.name === name);
    return { need, rules: role?.rules ?? [] };
  });
  const lacking = yield* denied(grants.map(({ need }) => need));
  const parts = grants.map(function* ({ need, rules }) {
    if (!lacking.includes(need)) return [];
    const held = rules.flatMap((rule) => needsOfRule(rule, need.namespace));
    return (yield* denied(held)).length > 0 ? [need] : [];
  });
  return (yield* together(parts)).flat();
}

function needsOfRule(rule: RoleRule, namespace: string | undefined): AccessNeed[] {
  const { apiGroups = [], resources = [], verbs = [], resourceNames = [undefined] } = rule;
  return apiGroups.flatMap((group) =>
    resources.flatMap((path) => {
      const [resource = "", subresource] = path.split("/");
      return verbs.flatMap((verb) =>
        resourceNames.map((name) => ({ verb, group, resource, subresource, namespace, name })),
      );
    }),
  );
}

function refusalOf(lacking: readonly AccessNeed[]): ProblemWithFix[] {
  const titles = lacking.map(
    ({ verb, resource, subresource }) =>
      `${verb} ${resource}${subresource ? `/${subresource}` : ""}`,
  );
  const problem = `you may not ${firstFew([...new Set(titles)], 8)}`;
  const fix = "use the kubeconfig of a cluster administrator";
  return lacking.length === 0 ? [] : [{ problem, fix }];
}

/** So that the verb does not stop halfway. `written` may have roles and bindings, whose roles are among `all`. */
export function* missingPermissions(
  needs: readonly AccessNeed[],
  written: readonly ReleaseObject[] = [],
  all: readonly ReleaseObject[] = [],
): Steps<ProblemWithFix[]> {
  const lacking = yield* denied(needs);
  return refusalOf(lacking.length > 0 ? lacking : yield* deniedGrants(written, all));
}

/** What a step that only reads or tries may lack. Undefined for one that writes. */
function needsOfStep({ type, args }: Extract<SetupStep, { args: unknown }>) {
  const [ref, name, , how] = args as [ResourceRef, string, unknown, { dryRun?: string }];
  if (type === "get") return [needOf("get", ref, name)];
  if (["list", "listPages", "listAgain"].includes(type)) return [needOf("list", ref)];
  if (type === "readCluster") {
    const own: Kind[] = ["ConfigMap", "IPAddressPool", "L2Advertisement", "BGPAdvertisement"];
    return [
      ...needsOfKinds("list", ["Service", "Node", "Namespace", "EndpointSlice"]),
      ...needsOfKinds("list", [...own, "BGPPeer", "BFDProfile", "Community"], args[0] as string),
    ];
  }
  if (type === "patch" && how.dryRun) return [needOf("patch", ref, name)];
  if (type === "create" && ref.plural === "selfsubjectaccessreviews") return [];
  return ["create", "patch", "delete", "deliverImages"].includes(type) ? undefined : [];
}

/** The reads and dry runs come before the plan, so their 403 gets the same advice. One of an admission check stays as it is. */
export function* withPermissionAdvice(verb: string, steps: Steps<number>): Steps<number> {
  const refused = new Map<unknown, Extract<SetupStep, { args: unknown }>>();
  let hasWritten = false;
  function* watched<Result>(part: Steps<Result>): Steps<Result> {
    let next = part.next();
    while (!next.done) {
      const asked = next.value;
      let result: unknown;
      try {
        hasWritten ||= asked.type !== "together" && needsOfStep(asked) === undefined;
        result = yield asked.type === "together"
          ? { ...asked, parts: asked.parts.map(watched) }
          : asked;
      } catch (error) {
        if (error instanceof StepError && error.status === 403 && asked.type !== "together")
          refused.set(error.cause, asked);
        next = part.throw(error);
        continue;
      }
      next = part.next(result);
    }
    return next.value;
  }
  try {
    return yield* watched(steps);
  } catch (error) {
    const asked = error instanceof StepError && !hasWritten && refused.get(error.cause);
    if (!asked) throw error;
    const tried = asked.type === "patch" ? [asked.args[2] as ReleaseObject] : [];
    const lacking = yield* missingPermissions(needsOfStep(asked) ?? [], tried, tried);
    if (lacking.length === 0) throw error;
    return yield* refuse(verb, lacking);
  }
}

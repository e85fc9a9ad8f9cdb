/** What webhooks and the check of permissions get to know of a write. */
import type { ApiObject } from "./api-object.ts";
import type { User } from "./request.ts";
import type { Resource } from "./resource.ts";

/** One write that passes through admission. */
export interface Admission {
  operation: "CREATE" | "UPDATE" | "DELETE";
  resource: Resource;
  subresource: string | undefined;
  namespace: string | undefined;
  name: string;
  object: ApiObject | undefined;
  oldObject: ApiObject | undefined;
  user: User;
  dryRun: boolean;
  /** Webhooks add their warnings for the client here. */
  warnings: string[];
}

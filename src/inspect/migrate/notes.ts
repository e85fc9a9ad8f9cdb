/** Records what a migration changes, and what it cannot convert. */
import type { Finding } from "../../model/config/index.ts";
import { kubernetesName } from "./kubernetes-name.ts";

/** A pool or profile whose object has another name. */
export interface Renaming {
  readonly kind: "IPAddressPool" | "BFDProfile";
  readonly from: string;
  readonly to: string;
}

export class Notes {
  readonly findings: Finding[] = [];
  readonly #renamings = new Map<string, Renaming>();
  /** The name of the ConfigMap in findings. */
  readonly #object: string;

  constructor(object: string) {
    this.#object = object;
  }

  get renamings(): readonly Renaming[] {
    return [...this.#renamings.values()];
  }

  refuse(
    code: string,
    { path, value }: { readonly path: string; readonly value: unknown },
    message: string,
    fix: string,
  ): void {
    const object = this.#object;
    this.findings.push({ code, severity: "error", object, path, value, message, fix });
  }

  /** The name of the object (MIG-6). A name that cannot be converted is refused. */
  rename(kind: Renaming["kind"], from: string, path: string): string {
    const to = kubernetesName(from);
    if (to === undefined) {
      const fix = "give it a name with a letter";
      this.refuse("MIG-6", { path, value: from }, `"${from}" cannot be the name of an object`, fix);
      return from;
    }
    if (to !== from) this.#renamings.set(`${kind} ${from}`, { kind, from, to });
    return to;
  }
}

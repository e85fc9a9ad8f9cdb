/** Finds the value `configInline`, in which MetalLB's chart had the document of the ConfigMap until 0.12 (MIG-20). */
import { parseAllDocuments, stringify, visit, type Document } from "yaml";
import { findDeepNesting } from "../../base/index.ts";

export interface InlineConfig {
  /** The keys that lead to it, such as `spec.values.configInline`. */
  readonly path: string;
  /** The document. */
  readonly text: string;
  /** The namespace into which a HelmRelease, an Application or a HelmChart installs. */
  readonly namespace: string | undefined;
}

const key = "configInline";
/** Without `logLevel` the parser warns on standard error of templates that are not rendered. */
const readOptions = { merge: true, uniqueKeys: false, logLevel: "error" } as const;

/**
 * Looks at every depth, because values may stand below the name of a dependency or in an object of Flux or Argo CD, and into
 * texts, because Argo CD, k3s and ConfigMaps hold values as one text. What is no YAML has none.
 */
export function findInlineConfigs(text: string): InlineConfig[] {
  if (!text.includes(key) || findDeepNesting(text) !== undefined) return [];
  // Helm takes a carriage return alone for the end of a line.
  return [...parseAllDocuments(text.replaceAll(/\r\n?/g, "\n"), readOptions)].flatMap(
    (document) => {
      const content = contentOf(document);
      const namespace = targetOf(content);
      return inside(content, [], new Set()).map((config) => ({ ...config, namespace }));
    },
  );
}

function contentOf(document: Document): unknown {
  if (document.errors.length > 0) return undefined;
  // A password such as 0123 stays as it is written.
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === "number" && node.source !== String(node.value)) {
        node.value = node.source;
      }
    },
  });
  try {
    const content: unknown = document.toJS();
    // Throws if an alias contains itself.
    JSON.stringify(content);
    return content;
  } catch {
    return undefined;
  }
}

type Found = Omit<InlineConfig, "namespace">;

/** `seen` has the maps and lists so far, so that one that aliases repeat counts once. */
function inside(value: unknown, keys: readonly string[], seen: Set<unknown>): Found[] {
  if (typeof value === "string") {
    // A document that is one text would be read as itself, for ever.
    const found = keys.length > 0 ? findInlineConfigs(value) : [];
    return found.map(({ path, text }) => ({ path: [...keys, path].join("."), text }));
  }
  if (typeof value !== "object" || value === null || seen.has(value)) return [];
  seen.add(value);
  return Object.entries(value).flatMap(([name, inner]: [string, unknown]) => {
    if (name !== key) return inside(inner, [...keys, name], seen);
    if (!inner || Object.keys(inner).length === 0) return [];
    const text =
      typeof inner === "string" ? inner : stringify(inner, { aliasDuplicateObjects: false });
    return [{ path: [...keys, name].join("."), text }];
  });
}

interface Release {
  readonly kind?: unknown;
  readonly metadata?: { readonly namespace?: unknown };
  readonly spec?: {
    readonly targetNamespace?: unknown;
    readonly destination?: { readonly namespace?: unknown };
  };
}

function targetOf(content: unknown): string | undefined {
  const { kind, metadata, spec } = (content ?? {}) as Release;
  const own = kind === "HelmRelease" ? metadata?.namespace : undefined;
  const target = spec?.targetNamespace ?? spec?.destination?.namespace ?? own;
  return typeof target === "string" && target !== "" ? target : undefined;
}

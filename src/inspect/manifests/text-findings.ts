/**
 * Findings about text without a Kubernetes object: files of other programs, or configuration for MetalLB in a wrong
 * form.
 */
import { isRecord, type Json, textOf } from "../../base/index.ts";
import type { YamlFault } from "../../model/compiler/index.ts";
import { customResourceDefinitions } from "../../model/crds/index.ts";
import { about } from "../../model/kube/index.ts";
import type { FileFinding } from "./file-finding.ts";
import type { ManifestFile, Position } from "./manifest.ts";

/** The document without its ConfigMap, as MetalLB's old website showed it. */
export function isBareDocument(json: Json): boolean {
  if (!isRecord(json)) return false;
  const { "address-pools": pools, peers } = json;
  const isOfPeers =
    Array.isArray(peers) && peers.some((peer) => isRecord(peer) && "peer-asn" in peer);
  return Array.isArray(pools) || isOfPeers;
}

/** Whether the text is clearly meant for MetalLB, so that it is not skipped like files of other programs. */
export function isMeantForUs(json: Json): boolean {
  return isBareDocument(json) || headOf(json).isOurs || isListOfOurs(json);
}

/** A YAML list, which kubectl does not accept as a `List`. */
function isListOfOurs(json: Json): boolean {
  return Array.isArray(json) && json.some((item) => headOf(item).isOurs);
}

/** The kind that the document names, with any capitalization of the key. */
function headOf(json: Json) {
  const fields = Object.entries(isRecord(json) ? json : {});
  const find = (field: string) => fields.find(([key]) => key.toLowerCase() === field.toLowerCase());
  const version = find("apiVersion");
  const kind = find("kind");
  const ours = customResourceDefinitions.find(({ spec }) => spec.names.kind === kind?.[1])?.spec;
  const isOurs = ours !== undefined || textOf(version?.[1]).startsWith("metallb.io/");
  return { version, kind, ours, isOurs };
}

export function noObject(json: Json, file: string, position: Position): FileFinding {
  const { "address-pools": pools, peers } = isRecord(json) ? json : {};
  const isDocument = pools !== undefined || peers !== undefined;
  const isOurs = headOf(json).isOurs || isListOfOurs(json);
  const fix = isOurs
    ? headFix(json)
    : isDocument
      ? 'put it below `config: |` in the data of the ConfigMap "config"'
      : "give it apiVersion and kind, or leave the file out";
  const message = isBareDocument(json)
    ? "the document of a ConfigMap without the ConfigMap, which no cluster takes"
    : "not a Kubernetes object, hence not read";
  return aboutText({ file, ...position }, isOurs ? "error" : "warning", message, fix);
}

/** Keys are case-sensitive: `Kind` is not `kind`. */
function headFix(json: Json): string {
  if (Array.isArray(json))
    return "remove the dash before each object, and write `---` between them";
  const { version, kind, ours } = headOf(json);
  if (version !== undefined && version[0] !== "apiVersion")
    return `write apiVersion for ${version[0]}`;
  if (kind !== undefined && kind[0] !== "kind") return `write kind for ${kind[0]}`;
  const stored = ours?.versions.find(({ storage }) => storage)?.name;
  return ours === undefined ? "add its kind" : `add apiVersion: ${ours.group}/${stored}`;
}

/** The reason why a text is not valid YAML, with its position. */
export interface Unreadable extends Omit<YamlFault, "offset">, Position {
  /** It may be valid, but is beyond a limit. */
  readonly isTooLarge?: true;
}

/** `{{` or `{%` outside of quotes and comments, as the templates of Helm and Ansible have them. */
const templateMark = /^[^#"'\n]*\{[{%]/m;

/** Whether a text that is not valid YAML in the given line is a template. */
export function isTemplate(text: string, line: number): boolean {
  const faulty = text.split("\n", line).at(-1) ?? "";
  return (
    templateMark.test(text) || /^[^#]*(?:\{\{.*\}\}|%\{|<%|[[,] *\$\{)/.test(faulty.slice(0, 1000))
  );
}

const ownKinds = customResourceDefinitions.map(({ spec }) => spec.names.kind).join("|");
/** Deeper lines belong to other objects, such as a backend of a route, or a pool in the values of a chart. */
const ownHead = new RegExp(
  String.raw`(?:^[ \t-]{0,4}|[{,] *)["']?(?:apiVersion\W{1,5}metallb\.|kind\W{1,5}(?!BGPPeer)(?:${ownKinds})\b)|^\s{0,8}address-pools:`,
  "m",
);
const serviceHead =
  /^(?: ?kind:? *["']?Service["']?[ \t\r]*(?:#|$)|[ \t]{0,4}"kind": *"Service")|"?apiVersion"?: *"?v1"?, *"?kind"?: *"?Service\b/m;

const telltale = new RegExp(`apiVersion|address-pools|peer-asn|kind\\W{1,9}(?:${ownKinds}|Service)`, "i");

/** False if the text surely has no object, and nothing that is meant for MetalLB. */
export function mayHaveObjects(text: string): boolean {
  return telltale.test(text);
}

export function isOwnKind(kind: string): boolean {
  return customResourceDefinitions.some(({ spec }) => spec.names.kind === kind);
}

/** Whether a text that cannot be parsed has an object of MetalLB. */
export function looksOurs(text: string): boolean {
  return ownHead.test(text);
}

/** The same for objects of MetalLB and Services. */
export function looksChecked(text: string): boolean {
  return looksOurs(text) || serviceHead.test(text);
}

const usedWords = /metallb\.io\/|\bLoadBalancer\b|address-pools|kube-?vip|purelb\.io\/|network\.kubesphere\.io\//;
const usedKind =
  /\bkind["']?: *["']?(?:(?:Service|Node|Namespace|Endpoints|EndpointSlice|HelmRelease|HelmChart|Application|Kustomization|Gateway)(?:List)?\b|Cilium(?:LoadBalancer|L2|BGP))/;

/** Whether a text that is too large to parse may have something that a check, a plan or a conversion uses, at any depth. */
export function mayBeUsed(text: string): boolean {
  return looksChecked(text) || usedWords.test(text) || usedKind.test(text);
}

export function repeatedKey({ name, isKustomized }: ManifestFile, position: Position): FileFinding {
  const effect = isKustomized ? "which Kustomize refuses" : "and kubectl takes the last value";
  const place = { file: name, ...position };
  const message = `a key is given twice, ${effect}`;
  return aboutText(place, isKustomized ? "error" : "warning", message, "keep one of the two");
}

export function unreadable(file: string, fault: Unreadable, isUnrendered: boolean): FileFinding {
  const { line, column } = fault;
  if (fault.isTooLarge) return { ...aboutText({ file, line, column }, "error", `not read: ${fault.problem}`, fault.fix), unread: "limit" };
  const problem = isUnrendered ? "a template that was not rendered" : fault.problem;
  const fix = isUnrendered
    ? "render it first, such as with `helm template CHART | metallb lint -`"
    : fault.fix;
  return { ...aboutText({ file, line, column }, "error", `not valid YAML: ${problem}`, fix), unread: "fault" };
}

/** A failed export leaves an empty file. A file that the user named should not be empty. */
export function nothing(file: string): FileFinding {
  const fix = "save the objects in it, or see what the program that wrote it complained of";
  return aboutText({ file, line: 1, column: 1 }, "warning", "there is no object in it", fix);
}

export function oldLineEnds(file: string): FileFinding {
  const message =
    "lines end with carriage returns alone, so that kubectl reads only the first document";
  return aboutText(
    { file, line: 1, column: 1 },
    "warning",
    message,
    "save it with line ends of Unix",
  );
}

/** This is an error if the text has an object of MetalLB or a Service. */
export function foreign({ name, text }: ManifestFile): FileFinding {
  const [before = ""] = text.split(/[^\0-\x7f]/, 1);
  const line = before.split(/\r\n?|\n/).length;
  const severity = looksChecked(text) ? "error" : "warning";
  const message = "not text in UTF-8, hence not read";
  return { ...aboutText({ file: name, line, column: 1 }, severity, message, "save it in UTF-8"), unread: "fault" };
}

/** A finding about the text of a file names no object. */
export const aboutNoObject = about({ kind: "", name: "" });

export function aboutText(
  place: Position & { readonly file: string },
  severity: FileFinding["severity"],
  message: string,
  fix: string,
): FileFinding {
  return { code: "YAML", severity, ...aboutNoObject, path: "", message, fix, ...place };
}

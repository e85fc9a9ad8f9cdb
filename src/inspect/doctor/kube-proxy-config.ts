/** The settings of kube-proxy that matter here: who answers ARP, and how soon rules follow the endpoints. */
import { isMap, isScalar, parseDocument, type Document, type Pair, type YAMLMap } from "yaml";
import { isSameJson, isRecord, type Json, parseDuration } from "../../base/index.ts";

export interface KubeProxyConfig {
  /** As written. Empty: kube-proxy chooses, which is iptables on Linux. */
  readonly mode: string;
  readonly strictArp: boolean;
  /** The least time between two updates of its rules, in this mode. */
  readonly minSyncMs: number;
}

/** A value for `section.key` of the configuration. */
export interface KubeProxySetting {
  readonly section: string;
  readonly key: string;
  readonly value: boolean | string;
}

const strictArpSetting = { section: "ipvs", key: "strictARP", value: true };
/** Speakers and controllers need most of the first second after a node has died. */
const longestSyncMs = 100;

/** The text under the key `config.conf` of kube-proxy's ConfigMap. Undefined if it is not kube-proxy's configuration. */
export function readKubeProxyConfig(text: string): KubeProxyConfig | undefined {
  const config = settingsIn(parse(text));
  if (config === undefined) return undefined;
  const mode = typeof config["mode"] === "string" ? config["mode"] : "";
  const period = sectionOf(config, mode || "iptables")["minSyncPeriod"];
  const writtenMs = typeof period === "string" ? Number(parseDuration(period) ?? 0) / 1e6 : 0;
  return {
    mode,
    strictArp: sectionOf(config, "ipvs")["strictARP"] === true,
    // kubeadm writes 0s, which stands for the default.
    minSyncMs: writtenMs || (["", "iptables", "nftables"].includes(mode) ? 1000 : 0),
  };
}

/** Whether kube-proxy may send to the pods of a dead node beyond the first second. */
export function syncsSlowly({ minSyncMs }: KubeProxyConfig): boolean {
  return minSyncMs > longestSyncMs;
}

/** What must change. `hasNodeFailover`: the speakers run with `--node-failover`. */
export function missingSettings(
  config: KubeProxyConfig,
  hasNodeFailover: boolean,
): readonly KubeProxySetting[] {
  const quickSync = {
    section: config.mode || "iptables",
    key: "minSyncPeriod",
    value: `${longestSyncMs}ms`,
  };
  return [
    ...(answersEverywhere(config) ? [strictArpSetting] : []),
    ...(hasNodeFailover && syncsSlowly(config) ? [quickSync] : []),
  ];
}

/** As YAML, without the section. */
export function settingText({ key, value }: KubeProxySetting): string {
  return `${key}: ${value}`;
}

/** Whether each node's kernel answers for the addresses of all Services (L2-190). */
export function answersEverywhere({ mode, strictArp }: KubeProxyConfig): boolean {
  return mode === "ipvs" && !strictArp;
}

/**
 * The text with the setting. All other characters stay, with comments and the order of the keys. Undefined if the
 * text has a form in which this cannot be changed safely, such as an alias.
 */
export function withSetting(text: string, setting: KubeProxySetting): string | undefined {
  const document = parse(text);
  const before = settingsIn(document);
  if (before === undefined || !isMap(document.contents)) return undefined;
  const changed = edit(text, document.contents, setting);
  const after = changed === undefined ? undefined : settingsIn(parse(changed));
  const { section, key, value } = setting;
  const wanted = { ...before, [section]: { ...sectionOf(before, section), [key]: value } };
  return after !== undefined && isSameJson(after, wanted) ? changed : undefined;
}

function parse(text: string): Document.Parsed {
  return parseDocument(text, { logLevel: "silent", prettyErrors: false });
}

function settingsIn(document: Document.Parsed): Readonly<Record<string, Json>> | undefined {
  if (document.errors.length > 0) return undefined;
  try {
    const config = document.toJS({ maxAliasCount: 100 }) as Json;
    return isRecord(config) && config["kind"] === "KubeProxyConfiguration" ? config : undefined;
  } catch {
    return undefined;
  }
}

function sectionOf(
  config: Readonly<Record<string, Json>>,
  name: string,
): Readonly<Record<string, Json>> {
  const section = config[name];
  return isRecord(section) ? section : {};
}

function edit(text: string, config: YAMLMap, setting: KubeProxySetting): string | undefined {
  // A text in JSON must stay JSON.
  const write = (word: string | boolean): string =>
    config.flow === true ? JSON.stringify(word) : String(word);
  const entry = `${write(setting.key)}: ${write(setting.value)}`;
  const section = pairOf(config, setting.section);
  if (section === undefined)
    return insertInto(text, config, `${write(setting.section)}: {${entry}}`);
  const { value } = section;
  const written = isMap(value) ? pairOf(value, setting.key) : undefined;
  if (written !== undefined) return replaceValue(text, written, write(setting.value));
  const isEmpty = !isMap(value) || value.items.length === 0;
  return isEmpty ? replaceValue(text, section, `{${entry}}`) : insertInto(text, value, entry);
}

function pairOf(map: YAMLMap, name: string): Pair | undefined {
  return map.items.find(({ key }) => isScalar(key) && key.value === name);
}

/** Undefined if the value is not in the text, or is an alias. */
function replaceValue(text: string, { key, value }: Pair, wanted: string): string | undefined {
  const [keyRange, range] = [key, value].map(rangeOf);
  if (keyRange === undefined) return undefined;
  const colon = text.indexOf(":", keyRange[1]) + 1;
  // `key:` without a value is null, which has an empty range somewhere after the colon.
  const [start, end] = range === undefined || range[0] === range[1] ? [colon, colon] : range;
  const blank = start === colon ? " " : "";
  return text.slice(0, start) + blank + wanted + text.slice(end);
}

/** Writes an entry before the first one of the map, which shows the indentation. */
function insertInto(text: string, map: YAMLMap, entry: string): string | undefined {
  const range = rangeOf(map.items[0]?.key);
  if (range === undefined) return undefined;
  const [start] = range;
  const lineStart = text.lastIndexOf("\n", start - 1) + 1;
  const separator = map.flow === true ? ", " : `\n${text.slice(lineStart, start)}`;
  return text.slice(0, start) + entry + separator + text.slice(start);
}

function rangeOf(node: unknown): readonly [number, number] | undefined {
  const { range } = (node ?? {}) as { readonly range?: readonly [number, number, number] | null };
  return range ? [range[0], range[1]] : undefined;
}

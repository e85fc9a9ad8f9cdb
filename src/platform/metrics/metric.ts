/** One counter or gauge with its series, and its text in the Prometheus exposition format 0.0.4. */
import { metricAliases } from "../../model/aliases/index.ts";

export type MetricLabels = Readonly<Record<string, string>>;

export interface MetricOptions {
  readonly type: "counter" | "gauge";
  readonly name: string;
  readonly help: string;
  /** A metric without labels has one series, which is 0 until it is set. */
  readonly labelNames?: readonly string[];
  /** Called before each exposition, for values that are stored elsewhere. */
  readonly collect?: (metric: Metric) => void;
}

export function counter(
  name: string,
  help: string,
  labelNames: readonly string[] = [],
): MetricOptions {
  return { type: "counter", name, help, labelNames };
}

export function gauge(
  name: string,
  help: string,
  labelNames: readonly string[] = [],
): MetricOptions {
  return { type: "gauge", name, help, labelNames };
}

export const expositionContentType = "text/plain; version=0.0.4; charset=utf-8";

export class Metric {
  readonly #options: MetricOptions;
  readonly #labelNames: readonly string[];
  /** Label text such as `{pool="lan"}` -> value. */
  readonly #series = new Map<string, number | bigint>();

  get options(): MetricOptions {
    return this.#options;
  }

  constructor(options: MetricOptions) {
    this.#options = options;
    this.#labelNames = options.labelNames ?? [];
    this.reset();
  }

  /** A bigint is written with all its digits. */
  set(value: number | bigint, labels: MetricLabels = {}): void {
    this.#series.set(this.#textOf(labels), value);
  }

  inc(by = 1, labels: MetricLabels = {}): void {
    const series = this.#textOf(labels);
    this.#series.set(series, Number(this.#series.get(series) ?? 0) + by);
  }

  remove(labels: MetricLabels): void {
    this.#series.delete(this.#textOf(labels));
  }

  /** Removes all series. A metric without labels becomes 0. */
  reset(): void {
    this.#series.clear();
    if (this.#labelNames.length === 0) this.#series.set("", 0);
  }

  /** The help line, the type line, and one line for each series. The same follows under an alias. */
  expose(): string {
    const { name, help, collect } = this.#options;
    collect?.(this);
    const alias = metricAliases[name];
    return this.#exposeAs(name, help) + (alias ? this.#exposeAs(alias, `Alias of ${name}`) : "");
  }

  #exposeAs(name: string, help: string): string {
    let text = `# HELP ${name} ${help}\n# TYPE ${name} ${this.#options.type}\n`;
    for (const [labels, value] of this.#series) text += `${name}${labels} ${value}\n`;
    return text;
  }

  #textOf(labels: MetricLabels): string {
    if (this.#labelNames.length === 0) return "";
    const pairs = this.#labelNames.map((name) => `${name}="${escape(labels[name] ?? "")}"`);
    return `{${pairs.join(",")}}`;
  }
}

function escape(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}

/** The metrics of a program. Each part declares its own in a table, and adds it when it starts. */

import { expositionContentType, Metric, type MetricOptions } from "./metric.ts";
import { processMetrics } from "./process-metrics.ts";

export interface MetricTable {
  readonly [key: string]: MetricOptions | MetricTable;
}

/** The metrics of a table, under the same keys. */
export type MetricsOf<Table> = {
  readonly [Key in keyof Table]: NonNullable<Table[Key]> extends MetricOptions
    ? Metric
    : MetricsOf<Table[Key]>;
};

/** The contents of `/metrics`. */
export class Metrics {
  readonly #metrics: Metric[] = processMetrics();
  readonly #refreshers: (() => void)[] = [];

  /** Calls `refresh` before each scrape, for values that are stored elsewhere. */
  onScrape(refresh: () => void): void {
    this.#refreshers.push(refresh);
  }

  /** The exposition text and its content type. */
  expose(): { text: string; contentType: string } {
    for (const refresh of this.#refreshers) refresh();
    const text = this.#metrics.map((metric) => metric.expose()).join("");
    return { text, contentType: expositionContentType };
  }

  /** The declared metrics without their values. */
  describe(): readonly MetricOptions[] {
    return this.#metrics.map(({ options }) => options);
  }

  add<Table extends MetricTable>(table: Table): MetricsOf<Table> {
    const entries = Object.entries(table).map(([key, entry]) => {
      if (!isMetric(entry)) return [key, this.add(entry)];
      const metric = new Metric(entry);
      this.#metrics.push(metric);
      return [key, metric];
    });
    return Object.fromEntries(entries) as MetricsOf<Table>;
  }
}

function isMetric(entry: MetricOptions | MetricTable): entry is MetricOptions {
  return typeof entry.help === "string";
}

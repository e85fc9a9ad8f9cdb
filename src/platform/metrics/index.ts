/** Counters and gauges in the format of Prometheus. */
export { counter, gauge, type Metric, type MetricOptions } from "./metric.ts";
export { Metrics, type MetricsOf, type MetricTable } from "./metrics.ts";

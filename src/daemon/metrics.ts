/** The number of processed objects and the state of the configuration. Both programs have them from the start. */
import { counter, gauge, type MetricsOf } from "../platform/metrics/index.ts";

export const clientMetrics = {
  updates: counter("metallb_k8s_client_updates_total", "Objects processed"),
  updateErrors: counter(
    "metallb_k8s_client_update_errors_total",
    "Objects whose processing failed",
  ),
  configLoaded: gauge(
    "metallb_k8s_client_config_loaded_bool",
    "1 once a configuration was accepted",
  ),
  configStale: gauge(
    "metallb_k8s_client_config_stale_bool",
    "1 while an older configuration is in use, because the latest is invalid or missing",
  ),
};

export type ClientMetrics = MetricsOf<typeof clientMetrics>;

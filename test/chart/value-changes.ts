/** A change for each value of the chart, with the other values that it needs. */

export interface ValueChanges {
  /** Values without which the changed ones have no effect. */
  readonly beside: object;
  /** The path of a value -> its new value. */
  readonly to: Readonly<Record<string, unknown>>;
}

const probe = { failureThreshold: 5, initialDelaySeconds: 1, periodSeconds: 5, timeoutSeconds: 2 };

/** Values that both programs have. */
const ofBoth = (program: string): ValueChanges => ({
  beside: {},
  to: Object.fromEntries(
    Object.entries({
      enabled: false,
      logLevel: "debug",
      command: "/opt/program",
      extraArgs: ["--pprof-bind-address=127.0.0.1:6060"],
      "image.repository": "registry.example.com/mirror",
      "image.tag": "v9",
      "image.pullPolicy": "Never",
      "serviceAccount.create": false,
      "serviceAccount.name": "mine",
      "serviceAccount.annotations": { note: "mine" },
      securityContext: { runAsGroup: 1 },
      resources: { limits: { memory: "256Mi" } },
      nodeSelector: { rack: "a" },
      tolerations: [{ operator: "Exists" }],
      priorityClassName: "high",
      runtimeClassName: "kata",
      affinity: { podAntiAffinity: {} },
      podAnnotations: { note: "mine" },
      labels: { team: "net" },
      "livenessProbe.enabled": false,
      "readinessProbe.enabled": false,
      ...Object.fromEntries(Object.entries(probe).map(([key, to]) => [`livenessProbe.${key}`, to])),
      ...Object.fromEntries(
        Object.entries(probe).map(([key, to]) => [`readinessProbe.${key}`, to]),
      ),
      extraContainers: [{ name: "sidecar", image: "registry.example.com/sidecar" }],
    }).map(([path, to]) => [`${program}.${path}`, to]),
  ),
});

const monitored = { rbacPrometheus: false };
const monitorChoices = (monitor: string): Record<string, unknown> => ({
  [`prometheus.${monitor}.jobLabel`]: "team",
  [`prometheus.${monitor}.interval`]: "15s",
  [`prometheus.${monitor}.metricRelabelings`]: [{ action: "keep" }],
  [`prometheus.${monitor}.relabelings`]: [{ action: "keep" }],
});
const alert = { enabled: false, labels: { severity: "page" } };
const alertChoices = Object.fromEntries(
  [
    "staleConfig",
    "configNotLoaded",
    "addressPoolExhausted",
    "bgpSessionDown",
    "addressNotAnswered",
    "addressConflict",
    "addressAnnouncedTwice",
    "addressWithheld",
    "portUnreached",
    "addressUnannounced",
    "speakerDown",
    "controllerDown",
    "addressMovesOften",
    "controlPlaneNoOwner",
    "controlPlaneSeveralOwners",
    "controlPlaneNoStandby",
    "controlPlaneProblem",
  ].flatMap((name) =>
    Object.entries(alert).map(([key, to]) => [`prometheus.prometheusRule.${name}.${key}`, to]),
  ),
);

export const valueChanges: readonly ValueChanges[] = [
  {
    beside: {},
    to: {
      imagePullSecrets: [{ name: "mine" }],
      nameOverride: "lb",
      fullnameOverride: "lb",
      loadBalancerClass: "mine",
      "rbac.create": false,
      "tls.cipherSuites": "TLS_AES_128_GCM_SHA256",
      "tls.curvePreferences": "29",
      "tls.minVersion": "VersionTLS12",
      "tls.controllerMetricsTLSSecret": "mine",
      "tls.speakerMetricsTLSSecret": "mine",
      "prometheus.scrapeAnnotations": true,
      "prometheus.metricsPort": 9999,
      "crds.validationFailurePolicy": "Ignore",
      "controller.replicas": 2,
      "controller.webhookMode": "disabled",
      "controller.strategy": { type: "Recreate", rollingUpdate: null },
      "speaker.updateStrategy": { type: "OnDelete" },
      "speaker.tolerateMaster": false,
      "speaker.memberlist.enabled": false,
      "speaker.memberlist.mlBindPort": 7000,
      "speaker.memberlist.mlBindAddrOverride": "192.0.2.1",
      "speaker.memberlist.mlSecretKeyPath": "/etc/key",
      "speaker.wanConfig": true,
      "speaker.fastFailover": false,
      "speaker.failoverTime": "3s",
      "speaker.restartGrace": "0s",
      "speaker.stallTime": "10s",
      "speaker.linkHandover": false,
      "speaker.wireCheck": false,
      "speaker.portCheck": false,
      "speaker.nodeFailover": true,
      "speaker.watchPods": true,
      "speaker.apiServerAddress": true,
      "speaker.keepConnections": true,
      "speaker.answerPing": true,
      "speaker.refuseClosedPorts": true,
      "speaker.netAdmin": true,
      "speaker.layer2Responder": "auto",
      "speaker.excludeInterfaces.enabled": false,
      "speaker.ignoreExcludeLB": true,
      "speaker.gratuitousARPInterval": 60,
      "speaker.bgpDebounceTimeout": 100,
      "speaker.secretName": "mine",
      "networkpolicies.enabled": true,
      "prometheus.prometheusRule.enabled": true,
      "prometheus.grafanaDashboard.enabled": true,
    },
  },
  ofBoth("controller"),
  ofBoth("speaker"),
  {
    beside: {},
    to: {
      controller: { livenessProbe: { port: 18000 }, readinessProbe: { port: 18000 } },
      speaker: { livenessProbe: { port: 18000 }, readinessProbe: { port: 18000 } },
    },
  },
  {
    beside: { prometheus: monitored },
    to: { "prometheus.podMonitor.enabled": true, "prometheus.serviceMonitor.enabled": true },
  },
  {
    beside: { networkpolicies: { enabled: true } },
    to: { "networkpolicies.defaultDeny": true, "networkpolicies.apiPort": 443 },
  },
  {
    beside: { prometheus: { ...monitored, podMonitor: { enabled: true } } },
    to: {
      ...monitorChoices("podMonitor"),
      "prometheus.podMonitor.additionalLabels": { release: "mine" },
      "prometheus.podMonitor.annotations": { note: "mine" },
      "prometheus.podMonitor.tlsConfig": { serverName: "mine" },
    },
  },
  {
    beside: { prometheus: { ...monitored, serviceMonitor: { enabled: true } } },
    to: {
      ...monitorChoices("serviceMonitor"),
      ...Object.fromEntries(
        ["controller", "speaker"].flatMap((program) => [
          [`prometheus.serviceMonitor.${program}.additionalLabels`, { release: "mine" }],
          [`prometheus.serviceMonitor.${program}.annotations`, { note: "mine" }],
          [`prometheus.serviceMonitor.${program}.tlsConfig`, { serverName: "mine" }],
        ]),
      ),
    },
  },
  {
    beside: {
      prometheus: {
        serviceAccount: "prometheus-k8s",
        namespace: "monitoring",
        serviceMonitor: { enabled: true },
      },
    },
    to: {
      "prometheus.controlPlaneMonitor.enabled": true,
      "prometheus.rbacPrometheus": false,
      "prometheus.serviceAccount": "mine",
      "prometheus.namespace": "mine",
    },
  },
  {
    beside: { prometheus: { prometheusRule: { enabled: true } } },
    to: {
      "prometheus.prometheusRule.additionalLabels": { release: "mine" },
      "prometheus.prometheusRule.annotations": { note: "mine" },
      ...alertChoices,
      "prometheus.prometheusRule.addressPoolExhausted.excludePools": "test-.*",
      "prometheus.prometheusRule.addressPoolUsage.enabled": false,
      "prometheus.prometheusRule.addressPoolUsage.excludePools": "test-\\d",
      "prometheus.prometheusRule.addressPoolUsage.thresholds": [{ percent: 50 }],
      "prometheus.prometheusRule.extraAlerts": [{ alert: "Mine", expr: "up == 0" }],
    },
  },
  {
    beside: {
      speaker: { frr: { enabled: true } },
      prometheus: { ...monitored, podMonitor: { enabled: true } },
    },
    to: {
      "speaker.frr.enabled": false,
      "speaker.frr.image.repository": "registry.example.com/frr",
      "speaker.frr.image.tag": "11.0.0",
      "speaker.frr.image.pullPolicy": "Never",
      "speaker.frr.metricsPort": 9999,
      "speaker.frr.resources": { limits: { memory: "1Gi" } },
      "speaker.reloader.resources": { limits: { memory: "1Gi" } },
      "speaker.frrMetrics.resources": { limits: { memory: "1Gi" } },
      "speaker.initContainers.cpFrrFiles.resources": { limits: { memory: "1Gi" } },
      "speaker.initContainers.cpReloader.resources": { limits: { memory: "1Gi" } },
      "speaker.initContainers.cpMetrics.resources": { limits: { memory: "1Gi" } },
      "speaker.startupProbe.enabled": false,
      "speaker.startupProbe.failureThreshold": 5,
      "speaker.startupProbe.periodSeconds": 1,
      "speaker.livenessProbe.enabled": false,
      "speaker.image.tag": "v9",
      "tls.speakerMetricsTLSSecret": "mine",
      "tls.minVersion": "VersionTLS12",
    },
  },
  {
    beside: { prometheus: { grafanaDashboard: { enabled: true } } },
    to: {
      "prometheus.grafanaDashboard.labels": { directory: "net" },
      "prometheus.grafanaDashboard.annotations": { note: "mine" },
    },
  },
];

{{- include "metallb.settle" . }}
{{- $full := include "metallb.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- $components := ternary (list "controller" "speaker") (list "controller") .Values.speaker.enabled }}
{{- $token := printf "%s-metrics-token" $full }}

{{- with .Values.prometheus.podMonitor }}
{{- if .enabled }}
{{- range $component := $components }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $full }}-{{ $component }}
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
    {{- with $.Values.prometheus.podMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $.Values.prometheus.podMonitor.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  jobLabel: {{ $.Values.prometheus.podMonitor.jobLabel }}
  namespaceSelector:
    matchNames: [{{ $namespace }}]
  selector:
    matchLabels:
      {{- include "metallb.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  podMetricsEndpoints:
    - port: metricshttps
      path: /metrics
      scheme: https
      honorLabels: true
      authorization:
        credentials:
          name: {{ $token }}
          key: token
      {{- include "metallb.endpointChoices" $.Values.prometheus.podMonitor | nindent 6 }}
    {{- if and (eq $component "speaker") $.Values.speaker.frr.enabled }}
    - port: frrmetricshttps
      path: /metrics
      scheme: https
      honorLabels: true
      authorization:
        credentials:
          name: {{ $token }}
          key: token
      {{- include "metallb.endpointChoices" $.Values.prometheus.podMonitor | nindent 6 }}
    {{- end }}
{{- end }}
---
# Who may read the metrics: Prometheus shows this token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $full }}-metrics-reader
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $token }}
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
  annotations:
    kubernetes.io/service-account.name: {{ $full }}-metrics-reader
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $full }}-metrics-reader
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $full }}-metrics-reader
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $full }}-metrics-reader
subjects:
  - kind: ServiceAccount
    name: {{ $full }}-metrics-reader
    namespace: {{ $namespace }}
{{- end }}
{{- end }}

{{- with .Values.prometheus.serviceMonitor }}
{{- if .enabled }}
{{- $monitor := . }}
{{- range $component := $components }}
{{- $own := get $monitor $component }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $full }}-{{ $component }}-monitor
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
    {{- with $own.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $own.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  jobLabel: {{ $monitor.jobLabel }}
  namespaceSelector:
    matchNames: [{{ $namespace }}]
  selector:
    matchLabels:
      name: {{ $full }}-{{ $component }}-monitor-service
  endpoints:
    - port: metricshttps
      scheme: https
      honorLabels: true
      # Prometheus' own token; its account may read /metrics where kube-prometheus set it up.
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      {{- include "metallb.endpointChoices" (merge (dict "tlsConfig" $own.tlsConfig) $monitor) | nindent 6 }}
    {{- if and (eq $component "speaker") $.Values.speaker.frr.enabled }}
    - port: frrmetricshttps
      scheme: https
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      {{- include "metallb.endpointChoices" (merge (dict "tlsConfig" $own.tlsConfig) $monitor) | nindent 6 }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $full }}-{{ $component }}-monitor-service
  namespace: {{ $namespace }}
  labels:
    name: {{ $full }}-{{ $component }}-monitor-service
    {{- include "metallb.labels" $ | nindent 4 }}
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/scheme: https
    {{- with $own.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  clusterIP: None
  selector:
    {{- include "metallb.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  ports:
    - name: metricshttps
      port: {{ $.Values.prometheus.metricsPort }}
      targetPort: {{ $.Values.prometheus.metricsPort }}
    {{- if and (eq $component "speaker") $.Values.speaker.frr.enabled }}
    - name: frrmetricshttps
      port: {{ $.Values.speaker.frr.metricsPort }}
      targetPort: {{ $.Values.speaker.frr.metricsPort }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- with .Values.prometheus }}
{{- if and .rbacPrometheus (or .podMonitor.enabled .serviceMonitor.enabled) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $full }}-prometheus
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods, services, endpoints]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $full }}-prometheus
  namespace: {{ $namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $full }}-prometheus
subjects:
  - kind: ServiceAccount
    name: {{ .serviceAccount }}
    namespace: {{ .namespace }}
{{- end }}
{{- end }}

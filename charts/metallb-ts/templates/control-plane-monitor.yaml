{{/* The static pods of the control plane's address are in kube-system, and serve plain HTTP without a token. */}}
{{- include "metallb.settle" . }}
{{- $name := printf "%s-control-plane" (include "metallb.fullname" .) }}
{{- with .Values.prometheus }}
{{- if (.controlPlaneMonitor).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
    {{- with .podMonitor.additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .podMonitor.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  jobLabel: component
  namespaceSelector:
    matchNames: [kube-system]
  selector:
    matchLabels:
      component: metallb-control-plane
  podMetricsEndpoints:
    - port: metrics
      {{- include "metallb.endpointChoices" (omit .podMonitor "tlsConfig") | nindent 6 }}
{{- if .rbacPrometheus }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-prometheus
  namespace: kube-system
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-prometheus
  namespace: kube-system
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-prometheus
subjects:
  - kind: ServiceAccount
    name: {{ .serviceAccount }}
    namespace: {{ .namespace }}
{{- end }}
{{- end }}
{{- end }}

{{- include "metallb.settle" . }}
{{- if include "metallb.hasConfiguration" . }}
{{- if include "metallb.isImageOfMetalLB" (list . "controller") | and (ne (toString .Values.controller.image.tag) .Chart.AppVersion) }}
{{- fail (printf "configuration needs the controller of metallb-ts, and controller.image.repository=%s is MetalLB's: remove controller.image, or apply the objects by kubectl." .Values.controller.image.repository) }}
{{- end }}
{{- $name := include "metallb.configurationName" . }}
{{- $configuration := include "metallb.configuration" . }}
{{- $labels := printf "%s\napp.kubernetes.io/component: configuration" (include "metallb.labels" .) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
data:
  configuration.json: |
    {{- $configuration | nindent 4 }}
{{- range $peer := .Values.configuration.bgpPeers }}
{{- with (.spec | default dict).password }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "metallb.passwordSecret" (list $ $peer.name) }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    # The peer outlives an uninstall, and a rollback to values without a configuration.
    helm.sh/resource-policy: keep
type: kubernetes.io/basic-auth
data:
  password: {{ b64enc . | quote }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
{{- if .Values.rbac.create }}
{{- range $kind := list "Role" "ClusterRole" }}
{{- $inNamespace := eq $kind "Role" }}
{{- $role := ternary $name (printf "%s:configuration" (include "metallb.fullname" $)) $inNamespace }}
{{- $metadata := dict "name" $role "labels" (fromYaml $labels) }}
{{- if $inNamespace }}{{ $_ := set $metadata "namespace" $.Release.Namespace }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  {{- if $inNamespace }}
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name | quote }}]
    verbs: [get]
  - apiGroups: [metallb.io]
    resources: [bfdprofiles, bgpadvertisements, bgppeers, communities, ipaddresspools, l2advertisements]
    verbs: [list, create, update, patch, delete]
  {{- else }}
  # Which addresses are in use, and which nodes the selectors mean.
  - apiGroups: [""]
    resources: [services, nodes]
    verbs: [list]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $role }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- end }}
{{- /* A Job cannot change, and tools that know no hooks apply it as it is. So another content has another name. */}}
{{- $pod := include "metallb.configurationPod" (list . "Never") }}
{{- $job := printf "%s-%s" ($name | trunc 46 | trimSuffix "-") (print $pod $configuration | sha256sum | trunc 8) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    # Argo CD would make it a PostSync hook, which never runs while a speaker or a Service without an address is not healthy.
    argocd.argoproj.io/hook: Sync
spec:
  backoffLimit: 1
  ttlSecondsAfterFinished: 3600
  template:
    {{- $pod | nindent 4 }}
{{- if contains "/charts/" .Template.BasePath }}
---
# This chart is a dependency. `helm --wait` runs hooks only when all Services of the release have an address, which needs the pools.
# So this Job writes them at once, and the hook reports the result.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}-early
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  annotations:
    argocd.argoproj.io/hook: Skip
spec:
  # It stays in the release, where a Job that has given up would fail every later upgrade.
  backoffLimit: 1000000
  template:
    {{- include "metallb.configurationPod" (list . "OnFailure") | nindent 4 }}
{{- end }}
{{- if .Values.networkpolicies.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "metallb.selector" . | nindent 6 }}
      app.kubernetes.io/component: configuration
  policyTypes: [Ingress, Egress]
  egress:
    - ports:
        - port: {{ .Values.networkpolicies.apiPort }}
          protocol: TCP
{{- end }}
{{- end }}

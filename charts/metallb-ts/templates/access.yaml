{{/* The rules are those of manifests/native/access.yaml, which says why each is there. */}}
{{- include "metallb.settle" . }}
{{- if .Values.rbac.create }}
{{- $full := include "metallb.fullname" . }}
{{- $rules := tpl (.Files.Get "files/rules.yaml") . | fromYaml }}
{{- $controller := include "metallb.account" (list . "controller") }}
{{- $speaker := include "metallb.account" (list . "speaker") }}
{{- $both := ternary (list $controller $speaker) (list $controller) .Values.speaker.enabled }}
{{- $roles := list (dict "kind" "ClusterRole" "name" "controller" "accounts" (list $controller)) (dict "kind" "Role" "name" "controller" "accounts" (list $controller)) (dict "kind" "Role" "name" "pod-lister" "accounts" $both) }}
{{- if .Values.speaker.enabled }}
{{- $roles = append $roles (dict "kind" "ClusterRole" "name" "speaker" "accounts" (list $speaker)) }}
{{- if .Values.speaker.apiServerAddress }}
{{- $roles = append $roles (dict "kind" "Role" "name" "api-server-address" "accounts" (list $speaker)) }}
{{- end }}
{{- end }}
{{- range $role := $roles }}
{{- $inNamespace := eq $role.kind "Role" }}
{{- $name := printf "%s%s%s" $full (ternary "-" ":" $inNamespace) $role.name }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role.kind }}
metadata:
  name: {{ $name }}
  {{- if $inNamespace }}
  namespace: {{ $.Release.Namespace }}
  {{- end }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
rules:
  {{- with get $rules (printf "%s %s" $role.kind $role.name) }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- if and $.Values.frrk8s.external (eq $role.name "speaker") }}
  # What this node announces, for frr-k8s.
  - apiGroups: [frrk8s.metallb.io]
    resources: [frrconfigurations]
    verbs: [get, list, watch, create, update]
  - apiGroups: [frrk8s.metallb.io]
    resources: [bgpsessionstates]
    verbs: [list, watch]
  {{- end }}
  {{- if eq $role.name "api-server-address" }}
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [create, update, delete]
  {{- end }}
  {{- if and (or $.Values.speaker.nodeFailover $.Values.speaker.watchPods) (eq $role.name "speaker") }}
  # Node failover lists the pods of a dead node, and egress follows those of the speaker's own.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  {{- end }}
  {{- if and $.Values.speaker.nodeFailover (eq $role.name "speaker") }}
  # Pods of dead nodes are taken out of all Services.
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role.kind }}Binding
metadata:
  name: {{ $name }}
  {{- if $inNamespace }}
  namespace: {{ $.Release.Namespace }}
  {{- end }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $role.kind }}
  name: {{ $name }}
subjects:
  {{- range $role.accounts }}
  - kind: ServiceAccount
    name: {{ . }}
    namespace: {{ $.Release.Namespace }}
  {{- end }}
{{- end }}
{{- end }}

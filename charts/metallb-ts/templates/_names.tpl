{{/*
Names and labels are those of MetalLB's chart: `helm upgrade` then takes over its Deployment and DaemonSet, whose selectors
Kubernetes never changes. So the name starts from "metallb", not from the name of this chart.
*/}}
{{- define "metallb.name" -}}
{{ .Values.nameOverride | default "metallb" | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "metallb.fullname" -}}
{{- $name := .Values.nameOverride | default "metallb" -}}
{{- $made := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{ .Values.fullnameOverride | default $made | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "metallb.selector" -}}
app.kubernetes.io/name: {{ include "metallb.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "metallb.labels" -}}
{{ include "metallb.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Name of the ServiceAccount of "controller" or "speaker"; called with (list $ "speaker"). */}}
{{- define "metallb.account" -}}
{{- $root := first . }}{{ $component := last . -}}
{{- $account := (get $root.Values $component).serviceAccount -}}
{{ $account.name | default (ternary (printf "%s-%s" (include "metallb.fullname" $root) $component) "default" (not (not $account.create))) }}
{{- end }}

{{/* Name of the Secret with the key of the speakers' gossip. */}}
{{- define "metallb.gossipSecret" -}}
{{ .Values.speaker.secretName | default (printf "%s-memberlist" (include "metallb.fullname" .)) | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* "true" while speakers gossip, else empty. */}}
{{- define "metallb.gossips" -}}
{{ if and .Values.speaker.enabled .Values.speaker.memberlist.enabled }}true{{ end }}
{{- end }}

{{/* "true" while somebody answers the webhooks, else empty. */}}
{{- define "metallb.hasWebhooks" -}}
{{ if and .Values.controller.enabled (ne (.Values.controller.webhookMode | default "enabled") "disabled") }}true{{ end }}
{{- end }}

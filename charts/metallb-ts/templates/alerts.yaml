{{/* The alerts are those of manifests/monitoring/alerts.yaml; values switch each on and off and label it. */}}
{{- include "metallb.settle" . }}
{{- with .Values.prometheus.prometheusRule }}
{{- if .enabled }}
{{- $rules := dict }}
{{- range (fromYaml ($.Files.Get "files/alerts.yaml")).rules }}{{ $_ := set $rules .alert . }}{{ end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "metallb.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
    {{- with .additionalLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  groups:
    - name: {{ include "metallb.fullname" $ }}.rules
      rules:
        {{- range $value, $choice := omit . "enabled" "additionalLabels" "annotations" "extraAlerts" }}
        {{- if $choice.enabled }}
        {{- $alert := printf "MetalLB%s" ($value | title | replace "Bgp" "BGP") }}
        {{- $variants := list $choice }}
        {{- if eq $value "addressPoolUsage" }}
        {{- $alert = "MetalLBAddressPoolUsage75Percent" }}
        {{- $variants = $choice.thresholds }}
        {{- end }}
        {{- range $variants }}
        {{- $rule := get $rules $alert | toJson | replace "75" (.percent | default 75 | toString) | fromJson }}
        {{- $_ := set $rule "expr" ($rule.expr | replace "pool!~\"\"" (printf "pool!~%q" ($choice.excludePools | default ""))) }}
        {{- $_ := set $rule "labels" (.labels | default dict) }}
        - {{- toYaml $rule | nindent 10 }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- with .extraAlerts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}

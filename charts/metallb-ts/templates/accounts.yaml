{{- include "metallb.settle" . }}
{{- range $component := list "controller" "speaker" }}
{{- $own := get $.Values $component }}
{{- if and $own.serviceAccount.create (or $own.enabled (eq $component "controller")) }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "metallb.account" (list $ $component) }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
  {{- with $own.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

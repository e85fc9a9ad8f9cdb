{{- /*
Speakers with NET_ADMIN may have rules of nftables that outlive them. One that has seen this object removes them when it stops.
*/}}
{{- include "metallb.settle" . }}
{{- if and .Values.speaker.enabled (include "metallb.hasNetAdmin" .) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-ts-uninstall
  namespace: {{ .Release.Namespace }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

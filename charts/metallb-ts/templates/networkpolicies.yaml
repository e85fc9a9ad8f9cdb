{{/* Speakers are on the node's network, where no policy holds. */}}
{{- include "metallb.settle" . }}
{{- with .Values.networkpolicies }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: controller
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "metallb.selector" $ | nindent 6 }}
      app.kubernetes.io/component: controller
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: metricshttps
          protocol: TCP
        {{- if include "metallb.hasWebhooks" $ }}
        - port: webhook-server
          protocol: TCP
        {{- end }}
  egress:
    - ports:
        - port: {{ .apiPort }}
          protocol: TCP
        # Speakers are asked here whether an address is free on the wire.
        - port: {{ $.Values.prometheus.metricsPort }}
          protocol: TCP
{{- if .defaultDeny }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
{{- end }}
{{- end }}
{{- end }}

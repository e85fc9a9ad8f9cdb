{{- include "metallb.settle" . }}
{{/* Without somebody who answers, a registration would refuse everything that is applied. */}}
{{- if include "metallb.hasWebhooks" . }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: metallb-webhook-configuration
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
webhooks:
  {{- range (.Files.Get "files/webhooks.yaml" | fromYaml).webhooks }}
  {{- /* MetalLB's manifest and chart spell this one differently. */}}
  {{- $_ := set . "name" (.name | replace "bgppeersv" "bgppeerv") }}
  {{- $_ := set .clientConfig.service "namespace" $.Release.Namespace }}
  {{- $_ := set . "failurePolicy" ($.Values.crds.validationFailurePolicy | default "Fail") }}
  - {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: metallb-webhook-service
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "metallb.selector" . | nindent 4 }}
    app.kubernetes.io/component: controller
  ports:
    - port: 443
      targetPort: 9443
---
# The controller fills it.
apiVersion: v1
kind: Secret
metadata:
  name: metallb-webhook-cert
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}

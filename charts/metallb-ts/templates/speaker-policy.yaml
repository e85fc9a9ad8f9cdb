{{/*
The policies of manifests/speaker-policy.yaml. `helm template` knows no APIs of a cluster, so with the permissions of node failover
the version of Kubernetes decides too. An account that the controller shares cannot be confined.
*/}}
{{- $speaker := include "metallb.account" (list . "speaker") }}
{{- $hasApi := .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy" }}
{{- $needsIt := and .Values.speaker.nodeFailover (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $isWanted := and .Values.rbac.create .Values.speaker.enabled (ne (toString .Values.speaker.admissionPolicy) "false") }}
{{- if and $isWanted (or $hasApi $needsIt) (ne $speaker (include "metallb.account" (list . "controller"))) }}
{{- $account := printf "%s:%s" .Release.Namespace $speaker }}
{{- range $subject := list "speaker" "events" }}
{{- $name := printf "%s-%s" (include "metallb.fullname" $) $subject }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
spec:
  {{- $.Files.Get (printf "files/%s-policy.yaml" $subject) | replace "metallb-system:speaker" "ACCOUNT" | replace "metallb-system" $.Release.Namespace | replace "ACCOUNT" $account | fromYaml | toYaml | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "metallb.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
{{- end }}

{{/* The pools, advertisements, peers, communities and BFD profiles of the values. docs/decisions/0025 says why a Job writes them. */}}

{{/* "true" if the values have one of the lists, be it empty. Else the chart leaves all custom resources alone. */}}
{{- define "metallb.hasConfiguration" -}}
{{- $isGiven := false }}
{{- range .Values.configuration }}{{ $isGiven = or $isGiven (kindIs "slice" .) }}{{ end }}
{{- if $isGiven }}true{{ end }}
{{- end }}

{{/* Name of the ConfigMap, the account and the roles. */}}
{{- define "metallb.configurationName" -}}
{{ include "metallb.fullname" . }}-configuration
{{- end }}

{{/* Name of the Secret for the password of a peer. Called with (list $ "name of the peer"). */}}
{{- define "metallb.passwordSecret" -}}
{{ include "metallb.fullname" (first .) }}-peer-{{ last . }}
{{- end }}

{{/* What `metallb apply-values` reads, as JSON. It has no password. */}}
{{- define "metallb.configuration" -}}
{{- $kinds := dict "ipAddressPools" "IPAddressPool" "l2Advertisements" "L2Advertisement" "bgpAdvertisements" "BGPAdvertisement" "bgpPeers" "BGPPeer" "communities" "Community" "bfdProfiles" "BFDProfile" }}
{{- $objects := list }}
{{- range $value, $kind := $kinds }}
{{- $names := dict }}
{{- range $index, $one := get $.Values.configuration $value | default list }}
{{- $place := printf "configuration.%s[%d]" $value $index }}
{{- if hasKey $names .name }}
{{- fail (printf "%s.name=%s is the name of %s too: give each its own." $place .name (get $names .name)) }}
{{- end }}
{{- $_ := set $names .name $place }}
{{- $spec := .spec | default dict }}
{{- with $spec.password }}
{{- if $spec.passwordSecret }}{{ fail (printf "%s.spec has both password and passwordSecret: remove one, preferably password." $place) }}{{ end }}
{{- if gt (len .) 80 }}{{ fail (printf "%s.spec.password has %d bytes, and TCP MD5 takes 80: choose a shorter one." $place (len .)) }}{{ end }}
{{- $secret := dict "name" (include "metallb.passwordSecret" (list $ $one.name)) "namespace" $.Release.Namespace }}
{{- $spec = set (omit $spec "password") "passwordSecret" $secret }}
{{- end }}
{{- $metadata := dict "name" .name "namespace" $.Release.Namespace "labels" (.labels | default dict) "annotations" (.annotations | default dict) }}
{{- $objects = append $objects (dict "apiVersion" (ternary "metallb.io/v1beta2" "metallb.io/v1beta1" (eq $kind "BGPPeer")) "kind" $kind "metadata" $metadata "spec" $spec) }}
{{- end }}
{{- end }}
{{- $bgpType := "native" }}
{{- if .Values.frrk8s.external }}{{ $bgpType = "frr-k8s" }}{{ else if and .Values.speaker.enabled .Values.speaker.frr.enabled }}{{ $bgpType = "frr" }}{{ end }}
{{- $protects := ne (toString .Values.configuration.protectAddressesInUse) "false" }}
{{- dict "release" .Release.Name "bgpType" $bgpType "protectAddressesInUse" $protects "objects" $objects | toPrettyJson }}
{{- end }}

{{/* The pod of a Job. It runs where the controller may. Called with (list $ "restart policy"). */}}
{{- define "metallb.configurationPod" -}}
{{- $root := first . }}{{ $own := $root.Values.controller }}{{ $name := include "metallb.configurationName" $root -}}
{{- $place := include "metallb.podPlace" (list $root "controller") | fromYaml }}
{{- $_ := set $place "serviceAccountName" $name }}
{{- /* Rules about other pods are meant for the controller's. */}}
{{- $_ := set $place "affinity" (pick ($own.affinity | default dict) "nodeAffinity") -}}
metadata:
  labels:
    {{- include "metallb.selector" $root | nindent 4 }}
    app.kubernetes.io/component: configuration
    {{- with $own.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $place | nindent 2 }}
  {{- with $own.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  restartPolicy: {{ last . }}
  containers:
    - name: apply
      {{- omit (include "metallb.image" (list $root "controller") | fromYaml) "command" | toYaml | nindent 6 }}
      command: [metallb, apply-values, {{ $name | quote }}, "--namespace={{ $root.Release.Namespace }}"]
      terminationMessagePolicy: FallbackToLogsOnError
      {{- with $own.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
{{- end }}

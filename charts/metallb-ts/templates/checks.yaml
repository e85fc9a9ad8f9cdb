{{/* Renders nothing: stops the installation where values contradict each other or ask for what is not there. */}}
{{- include "metallb.settle" . }}
{{- with .Values }}

{{- if .configInline }}
{{- fail "configInline: pools are objects of their own since MetalLB v0.13. Remove the value, and put in its place what `metallb migrate --as-values VALUES-FILE` writes." }}
{{- end }}

{{- if and .speaker.frr.enabled (or .frrk8s.enabled .frrk8s.external) }}
{{- fail "speaker.frr.enabled and frrk8s are both on, and only one can carry BGP: set speaker.frr.enabled=false." }}
{{- end }}
{{- if and .frrk8s.enabled .frrk8s.external }}
{{- fail "frrk8s.enabled and frrk8s.external are both true: external means that this chart installs none. Set frrk8s.enabled=false." }}
{{- end }}
{{- if and .speaker.enabled .frrk8s.external (not .frrk8s.namespace) }}
{{- fail "frrk8s.external=true needs frrk8s.namespace: the namespace that frr-k8s runs in." }}
{{- end }}

{{- /* An upgrade from MetalLB's chart removes its frr-k8s, and with the definitions every FRRConfiguration. */}}
{{- if and $.Release.IsUpgrade ($.Capabilities.APIVersions.Has "frrk8s.metallb.io/v1beta1/FRRConfiguration") }}
{{- range (lookup "apps/v1" "DaemonSet" $.Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app.kubernetes.io/component" "" .metadata) "frr-k8s") (eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name) }}
{{- range (lookup "frrk8s.metallb.io/v1beta1" "FRRConfiguration" $.Release.Namespace "").items }}
{{- if not (hasPrefix "metallb-" .metadata.name) }}
{{- fail (printf "The upgrade would remove the frr-k8s of this release, and with it your FRRConfiguration %s/%s: this chart installs no frr-k8s. Delete the object if you do not need it. Else move frr-k8s to a release of its own chart first, and set frrk8s.external=true and frrk8s.namespace." .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- if not (or $.Values.frrk8s.external $.Values.speaker.frr.enabled) }}
{{- range (lookup "metallb.io/v1beta2" "BGPPeer" $.Release.Namespace "").items }}
{{- if dig "spec" "disableMP" false . }}
{{- fail (printf "The upgrade replaces frr-k8s by the speakers' own BGP, which would leave out the BGPPeer %s for its spec.disableMP. Remove that field first: it is deprecated and has no effect." .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (not .speaker.memberlist.enabled) .speaker.nodeSelector }}
{{- fail "speaker.memberlist.enabled=false with speaker.nodeSelector: without memberlist each node counts as one with a speaker. Remove speaker.nodeSelector, or switch memberlist on." }}
{{- end }}

{{- if and (gt (int .controller.replicas) 1) (include "metallb.isImageOfMetalLB" (list $ "controller")) }}
{{- fail (printf "controller.replicas=%v with MetalLB's image %s, whose replicas would all allocate and give an address twice: set controller.replicas=1." .controller.replicas .controller.image.repository) }}
{{- end }}

{{- with .speaker.failoverTime }}
{{- $start := toDate "2006" "2000" }}
{{- $ms := sub (dateModify . $start).UnixMilli $start.UnixMilli }}
{{- if or (lt $ms 250) (gt $ms 60000) }}
{{- fail (printf "speaker.failoverTime=%s is out of range, and no speaker would start: set it to a time from 250ms to 1m." .) }}
{{- end }}
{{- end }}

{{- with .speaker.stallTime }}
{{- $start := toDate "2006" "2000" }}
{{- if gt (sub (dateModify . $start).UnixMilli $start.UnixMilli) 20000 }}
{{- fail (printf "speaker.stallTime=%s is out of range, and no speaker would start: set it to a time of up to 20s." .) }}
{{- end }}
{{- end }}

{{- with .prometheus }}
{{- if and .podMonitor.enabled .serviceMonitor.enabled }}
{{- fail "prometheus.podMonitor.enabled and prometheus.serviceMonitor.enabled are both true, and each metric would be scraped twice: set one to false." }}
{{- end }}
{{- if and .rbacPrometheus (or .podMonitor.enabled .serviceMonitor.enabled (.controlPlaneMonitor).enabled) }}
{{- range $field, $example := dict "serviceAccount" "prometheus-k8s" "namespace" "monitoring" }}
{{- if not (get $.Values.prometheus $field) }}
{{- fail (printf "prometheus.%s is empty, and prometheus.rbacPrometheus=true gives permissions to Prometheus: set it to Prometheus' own, such as %s, or set prometheus.rbacPrometheus=false." $field $example) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- end }}

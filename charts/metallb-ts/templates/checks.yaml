{{/* Renders nothing: stops the installation where values contradict each other or ask for what is not there. */}}
{{- with .Values }}

{{- if .configInline }}
{{- fail "configInline: pools are objects of their own since MetalLB v0.13. Remove the value; `metallb migrate` writes the objects for a configuration of that kind." }}
{{- end }}

{{- if and .speaker.frr.enabled (or .frrk8s.enabled .frrk8s.external) }}
{{- fail "speaker.frr.enabled and frrk8s are both on, and only one can carry BGP: set speaker.frr.enabled=false." }}
{{- end }}
{{- if and .frrk8s.enabled .frrk8s.external }}
{{- fail "frrk8s.enabled and frrk8s.external are both true: external means that this chart installs none. Set frrk8s.enabled=false." }}
{{- end }}
{{- if and .frrk8s.external (not .frrk8s.namespace) }}
{{- fail "frrk8s.external=true needs frrk8s.namespace: the namespace that frr-k8s runs in." }}
{{- end }}
{{- if and (not .speaker.enabled) (or .frrk8s.enabled .frrk8s.external) }}
{{- fail "speaker.enabled=false with frrk8s on: without speakers nobody tells frr-k8s what to announce. Set frrk8s.enabled=false." }}
{{- end }}
{{- if .frrk8s.enabled }}
{{- fail "frrk8s.enabled=true: this chart installs no frr-k8s. The speakers speak BGP themselves: set frrk8s.enabled=false. To keep frr-k8s, install it by its own chart, and set frrk8s.external=true and frrk8s.namespace." }}
{{- end }}

{{- if and (not .speaker.memberlist.enabled) .speaker.nodeSelector }}
{{- fail "speaker.memberlist.enabled=false with speaker.nodeSelector: without memberlist each node counts as one with a speaker. Remove speaker.nodeSelector, or switch memberlist on." }}
{{- end }}

{{- if and (gt (int .controller.replicas) 1) (regexMatch "(^|/)metallb/controller$" .controller.image.repository) }}
{{- fail (printf "controller.replicas=%v with MetalLB's image %s, whose replicas would all allocate and give an address twice: set controller.replicas=1." .controller.replicas .controller.image.repository) }}
{{- end }}

{{- with .speaker.failoverTime }}
{{- $start := toDate "2006" "2000" }}
{{- $ms := sub (dateModify . $start).UnixMilli $start.UnixMilli }}
{{- if or (lt $ms 500) (gt $ms 60000) }}
{{- fail (printf "speaker.failoverTime=%s is out of range, and no speaker would start: set it to a time from 500ms to 1m." .) }}
{{- end }}
{{- end }}

{{- with .prometheus }}
{{- if and .podMonitor.enabled .serviceMonitor.enabled }}
{{- fail "prometheus.podMonitor.enabled and prometheus.serviceMonitor.enabled are both true, and each metric would be scraped twice: set one to false." }}
{{- end }}
{{- if and .rbacPrometheus (or .podMonitor.enabled .serviceMonitor.enabled) }}
{{- range $field, $example := dict "serviceAccount" "prometheus-k8s" "namespace" "monitoring" }}
{{- if not (get $.Values.prometheus $field) }}
{{- fail (printf "prometheus.%s is empty, and prometheus.rbacPrometheus=true gives rights to Prometheus: set it to Prometheus' own, such as %s, or set prometheus.rbacPrometheus=false." $field $example) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $component := list "controller" "speaker" }}
{{- $own := get $.Values $component }}
{{- if and $own.enabled (ne (int $own.livenessProbe.port) (int $own.readinessProbe.port)) }}
{{- fail (printf "%s.readinessProbe.port=%v differs from %s.livenessProbe.port=%v, and one server answers both: set both to the same port." $component $own.readinessProbe.port $component $own.livenessProbe.port) }}
{{- end }}
{{- if and (not $own.image.tag) (regexMatch "(^|/)metallb/(controller|speaker)$" $own.image.repository) }}
{{- fail (printf "%s.image.repository=%s is MetalLB's image, and it has no tag %s: remove %s.image from your values for metallb-ts, or set %s.image.tag to a version of MetalLB's." $component $own.image.repository $.Chart.AppVersion $component $component) }}
{{- end }}
{{- end }}

{{- end }}

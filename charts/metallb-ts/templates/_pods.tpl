{{/* What the pods of both programs share. Each part is called with (list $ "controller") or (list $ "speaker"). */}}

{{- define "metallb.podMetadata" -}}
{{- $root := first . }}{{ $component := last . }}{{ $own := get $root.Values $component -}}
labels:
  {{- include "metallb.selector" $root | nindent 2 }}
  app.kubernetes.io/component: {{ $component }}
  {{- with $own.labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- if or $root.Values.prometheus.scrapeAnnotations $own.podAnnotations }}
annotations:
  {{- if $root.Values.prometheus.scrapeAnnotations }}
  prometheus.io/scrape: "true"
  prometheus.io/scheme: https
  prometheus.io/port: {{ $root.Values.prometheus.metricsPort | quote }}
  {{- end }}
  {{- with $own.podAnnotations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Where the pod runs and as whom. */}}
{{- define "metallb.podPlace" -}}
{{- $root := first . }}{{ $component := last . }}{{ $own := get $root.Values $component -}}
serviceAccountName: {{ include "metallb.account" . }}
{{- with $own.securityContext }}
securityContext:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
nodeSelector:
  kubernetes.io/os: linux
  {{- with $own.nodeSelector }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $own.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $own.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with $own.runtimeClassName }}
runtimeClassName: {{ . }}
{{- end }}
{{- end }}

{{- define "metallb.image" -}}
{{- $root := first . }}{{ $own := get $root.Values (last .) -}}
image: {{ $own.image.repository }}:{{ $own.image.tag | default $root.Chart.AppVersion }}
{{- with $own.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- with $own.command }}
command: [{{ . | quote }}]
{{- end }}
{{- end }}

{{/* Flags that both programs know. */}}
{{- define "metallb.args" -}}
{{- $root := first . }}{{ $component := last . }}{{ $own := get $root.Values $component }}{{ $tls := $root.Values.tls -}}
- --port={{ $root.Values.prometheus.metricsPort }}
{{- with $own.logLevel }}
- --log-level={{ . }}
{{- end }}
{{- with $root.Values.loadBalancerClass }}
- --lb-class={{ . }}
{{- end }}
{{- /* Until 0.15 the controller had these two settings for itself. */}}
{{- with $tls.cipherSuites | default $own.tlsCipherSuites }}
- --tls-cipher-suites={{ . }}
{{- end }}
{{- with $tls.curvePreferences }}
- --tls-curve-preferences={{ . }}
{{- end }}
{{- with $tls.minVersion | default $own.tlsMinVersion }}
- --tls-min-version={{ . }}
{{- end }}
{{- if get $tls (printf "%sMetricsTLSSecret" $component) }}
- --metrics-cert-dir=/etc/metrics
{{- end }}
{{- if ne (int $own.livenessProbe.port) 17472 }}
- --health-probe-port={{ $own.livenessProbe.port }}
{{- end }}
{{- end }}

{{/* Called with (dict "values" $.Values.speaker "host" "127.0.0.1"); without a host the pod's address is asked. */}}
{{- define "metallb.probes" -}}
{{- $host := .host }}
{{- range $kind, $path := dict "livenessProbe" "/healthz" "readinessProbe" "/readyz" }}
{{- $probe := get $.values $kind }}
{{- if $probe.enabled }}
{{ $kind }}:
  httpGet:
    path: {{ $path }}
    port: {{ $probe.port }}
    {{- with $host }}
    host: {{ . }}
    {{- end }}
  {{- omit $probe "enabled" "port" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if the speakers get the capability NET_ADMIN. */}}
{{- define "metallb.hasNetAdmin" -}}
{{- with .Values.speaker }}
{{- if or .netAdmin .refuseClosedPorts .keepConnections .nodeFailover (ne (.layer2Responder | default "packet") "packet") }}true{{ end }}
{{- end }}
{{- end }}

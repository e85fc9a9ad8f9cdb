{{/* An FRR in the speaker's pod, as files/frr.yaml has it, with what the user chose. */}}

{{/* Its containers or init containers. Called with (list $ "containers"). */}}
{{- define "metallb.frrContainers" -}}
{{- $root := first . }}{{ $own := $root.Values.speaker }}{{ $tls := $root.Values.tls }}
{{- $copies := $own.initContainers }}
{{- $resources := dict "frr" $own.frr.resources "reloader" $own.reloader.resources "frr-metrics" $own.frrMetrics.resources "cp-frr-files" $copies.cpFrrFiles.resources "cp-reloader" $copies.cpReloader.resources "cp-metrics" $copies.cpMetrics.resources }}
{{- range $one := get ($root.Files.Get "files/frr.yaml" | fromYaml) (last .) }}
{{- $isOurs := contains "/speaker:" $one.image }}
{{- $image := ternary $own.image $own.frr.image $isOurs }}
{{- $_ := set $one "image" (printf "%s:%v" $image.repository ($image.tag | default $root.Chart.AppVersion)) }}
{{- with $image.pullPolicy }}{{ $_ := set $one "imagePullPolicy" . }}{{ end }}
{{- with get $resources $one.name }}{{ $_ := set $one "resources" . }}{{ end }}
{{- if eq $one.name "frr" }}
{{- range $probe := list "livenessProbe" "startupProbe" }}
{{- $chosen := get $own $probe }}
{{- $http := pick (get $one $probe) "httpGet" }}
{{- if $chosen.enabled }}{{ $_ := set $one $probe (merge $http (omit $chosen "enabled" "port")) }}{{ else }}{{ $_ := unset $one $probe }}{{ end }}
{{- end }}
{{- end }}
{{- if eq $one.name "frr-metrics" }}
{{- $args := $one.args }}
{{- if $tls.speakerMetricsTLSSecret }}
{{- $args = concat $args (list "--tls-cert-file=/etc/metrics/tls.crt" "--tls-private-key-file=/etc/metrics/tls.key") }}
{{- $_ := set $one "volumeMounts" (append $one.volumeMounts (dict "name" "metrics-certs" "mountPath" "/etc/metrics" "readOnly" true)) }}
{{- end }}
{{- range $flag, $value := dict "tls-cipher-suites" $tls.cipherSuites "tls-curve-preferences" $tls.curvePreferences "tls-min-version" $tls.minVersion }}
{{- if $value }}{{ $args = append $args (printf "--%s=%s" $flag $value) }}{{ end }}
{{- end }}
{{- $_ := set $one "args" $args }}
{{- end }}
{{ list $one | toYaml | replace "9121" (toString $own.frr.metricsPort) }}
{{- end }}
{{- end }}

{{/* Another part of the file: variables, mounts. Called with (list $ "speaker" "env"). */}}
{{- define "metallb.frrPart" -}}
{{- $part := (first .).Files.Get "files/frr.yaml" | fromYaml }}
{{- range $key := rest . }}{{ $part = get $part $key }}{{ end }}
{{- toYaml $part }}
{{- end }}

{{- include "metallb.settle" . }}
{{- if .Values.speaker.enabled }}
{{- $own := .Values.speaker }}
{{- $responder := $own.layer2Responder | default "packet" }}
{{- $capabilities := ternary (list "NET_RAW") (list "NET_ADMIN" "NET_RAW") (not (include "metallb.hasNetAdmin" .)) }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "metallb.fullname" . }}-speaker
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
    app.kubernetes.io/component: speaker
    {{- with $own.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- with $own.updateStrategy }}
  updateStrategy:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "metallb.selector" . | nindent 6 }}
      app.kubernetes.io/component: speaker
  template:
    metadata:
      {{- include "metallb.podMetadata" (list . "speaker") | nindent 6 }}
    spec:
      {{- include "metallb.podPlace" (list . "speaker") | nindent 6 }}
      {{- if or $own.tolerateMaster $own.tolerations }}
      tolerations:
        {{- if $own.tolerateMaster }}
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
        {{- end }}
        {{- with $own.tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
      hostNetwork: true
      # Long enough to tell the other speakers that the addresses are free.
      terminationGracePeriodSeconds: 2
      {{- if $own.frr.enabled }}
      # The speaker signals the reloader.
      shareProcessNamespace: true
      initContainers:
        {{- include "metallb.frrContainers" (list . "initContainers") | trim | nindent 8 }}
      {{- end }}
      containers:
        - name: speaker
          {{- include "metallb.image" (list . "speaker") | nindent 10 }}
          args:
            {{- include "metallb.args" (list . "speaker") | nindent 12 }}
            {{- if $own.wanConfig }}
            - --ml-wan-config
            {{- end }}
            {{- if $own.ignoreExcludeLB }}
            - --ignore-exclude-lb
            {{- end }}
            {{- with $own.gratuitousARPInterval }}
            - --gratuitous-arp-interval={{ kindIs "string" . | ternary . (int64 .) }}
            {{- end }}
            {{- with $own.bgpDebounceTimeout }}
            - --bgp-debounce-timeout={{ . }}
            {{- end }}
            {{- if .Values.frrk8s.external }}
            - --frrk8s-namespace={{ .Values.frrk8s.namespace }}
            {{- if .Values.frrk8s.secretPassthrough }}
            - --frrk8s-secret-passthrough
            {{- end }}
            {{- end }}
            {{- with $own.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - name: METALLB_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: METALLB_HOST
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            {{- with $own.memberlist }}
            {{- if .enabled }}
            - name: METALLB_ML_BIND_ADDR
              {{- if .mlBindAddrOverride }}
              value: {{ .mlBindAddrOverride | quote }}
              {{- else }}
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
              {{- end }}
            - name: METALLB_ML_BIND_PORT
              value: {{ .mlBindPort | quote }}
            - name: METALLB_ML_LABELS
              value: app.kubernetes.io/name={{ include "metallb.name" $ }},app.kubernetes.io/component=speaker
            - name: METALLB_ML_SECRET_KEY_PATH
              value: {{ .mlSecretKeyPath }}
            {{- end }}
            {{- end }}
            {{- if .Values.frrk8s.external }}
            - name: METALLB_BGP_TYPE
              value: frr-k8s
            {{- end }}
            {{- if $own.frr.enabled }}
            {{- include "metallb.frrPart" (list . "env") | nindent 12 }}
            {{- include "metallb.frrPart" (list . "speaker" "env") | nindent 12 }}
            {{- end }}
            # Our own settings are variables, not flags: MetalLB's speaker, which may take this one's place, ignores them.
            - name: METALLB_LAYER2_RESPONDER
              value: {{ $responder }}
            {{- if ne (int $own.livenessProbe.port) 17472 }}
            # For the command line in this pod.
            - name: METALLB_HEALTH_PROBE_PORT
              value: {{ $own.livenessProbe.port | quote }}
            {{- end }}
            {{- if $own.keepConnections }}
            - name: METALLB_KEEP_CONNECTIONS
              value: "true"
            {{- end }}
            {{- if $own.answerPing }}
            - name: METALLB_ANSWER_PING
              value: "true"
            {{- end }}
            {{- if $own.refuseClosedPorts }}
            - name: METALLB_REFUSE_CLOSED_PORTS
              value: "true"
            {{- end }}
            {{- if $own.nodeFailover }}
            - name: METALLB_NODE_FAILOVER
              value: "true"
            {{- end }}
            {{- range $variable, $isOn := dict "METALLB_FAST_FAILOVER" $own.fastFailover "METALLB_LAYER2_LINK_HANDOVER" $own.linkHandover "METALLB_WIRE_CHECK" $own.wireCheck "METALLB_PORT_CHECK" $own.portCheck }}
            {{- if eq (toString $isOn) "false" }}
            - name: {{ $variable }}
              value: "false"
            {{- end }}
            {{- end }}
            {{- range $variable, $time := dict "METALLB_FAILOVER_TIME" $own.failoverTime "METALLB_RESTART_GRACE" $own.restartGrace "METALLB_STALL_TIME" $own.stallTime }}
            {{- with $time }}
            - name: {{ $variable }}
              value: {{ . | quote }}
            {{- end }}
            {{- end }}
          ports:
            - name: metricshttps
              containerPort: {{ .Values.prometheus.metricsPort }}
            {{- if $own.memberlist.enabled }}
            - name: memberlist-tcp
              containerPort: {{ $own.memberlist.mlBindPort }}
            - name: memberlist-udp
              containerPort: {{ $own.memberlist.mlBindPort }}
              protocol: UDP
            {{- end }}
          {{- include "metallb.probes" (dict "values" $own "host" "127.0.0.1") | nindent 10 }}
          {{- with $own.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              add: {{ ternary $capabilities (list "BPF" "NET_ADMIN" "NET_RAW") (eq $responder "packet") | toJson }}
          volumeMounts:
            {{- if $own.memberlist.enabled }}
            - name: memberlist
              mountPath: {{ $own.memberlist.mlSecretKeyPath }}
              readOnly: true
            {{- end }}
            {{- if $own.excludeInterfaces.enabled }}
            - name: metallb-excludel2
              mountPath: /etc/metallb
              readOnly: true
            {{- end }}
            - name: memberlist-config
              mountPath: /etc/metallb/memberlist
              readOnly: true
            {{- if .Values.tls.speakerMetricsTLSSecret }}
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
            {{- end }}
            {{- if $own.frr.enabled }}
            {{- include "metallb.frrPart" (list . "speaker" "volumeMounts") | nindent 12 }}
            {{- end }}
        {{- if $own.frr.enabled }}
        {{- include "metallb.frrContainers" (list . "containers") | trim | nindent 8 }}
        {{- end }}
        {{- with $own.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- if $own.memberlist.enabled }}
        # The controller makes this Secret; until then the pod waits.
        - name: memberlist
          secret:
            secretName: {{ include "metallb.gossipSecret" . }}
            defaultMode: 420
        {{- end }}
        {{- if $own.excludeInterfaces.enabled }}
        - name: metallb-excludel2
          configMap:
            name: metallb-excludel2
            defaultMode: 256
        {{- end }}
        - name: memberlist-config
          configMap:
            name: metallb-memberlist-config
            optional: true
        {{- with .Values.tls.speakerMetricsTLSSecret }}
        - name: metrics-certs
          secret:
            secretName: {{ . }}
        {{- end }}
        {{- if $own.frr.enabled }}
        - name: frr-startup
          configMap:
            name: {{ include "metallb.fullname" . }}-frr-startup
        {{- range include "metallb.frrPart" (list . "volumes") | fromYamlArray }}
        - name: {{ . }}
          emptyDir: {}
        {{- end }}
        {{- end }}
{{- if $own.frr.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "metallb.fullname" . }}-frr-startup
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
    app.kubernetes.io/component: speaker
data:
  {{- include "metallb.frrPart" (list . "startup") | nindent 2 }}
{{- end }}
{{- if $own.excludeInterfaces.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
data:
  excludel2.yaml: |
    {{- .Files.Get "files/excludel2.yaml" | nindent 4 }}
{{- end }}
{{- end }}

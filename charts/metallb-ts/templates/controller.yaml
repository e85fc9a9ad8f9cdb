{{- include "metallb.settle" . }}
{{- if .Values.controller.enabled }}
{{- $own := .Values.controller }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "metallb.fullname" . }}-controller
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "metallb.labels" . | nindent 4 }}
    app.kubernetes.io/component: controller
    {{- with $own.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- if not (kindIs "invalid" $own.replicas) }}
  replicas: {{ $own.replicas }}
  {{- end }}
  revisionHistoryLimit: 3
  {{- with $own.strategy }}
  strategy:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "metallb.selector" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      {{- include "metallb.podMetadata" (list . "controller") | nindent 6 }}
    spec:
      {{- include "metallb.podPlace" (list . "controller") | nindent 6 }}
      {{- with $own.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if and (gt (int $own.replicas) 1) (not $own.affinity) }}
      # A second replica helps only on another node.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "metallb.selector" . | nindent 20 }}
                    app.kubernetes.io/component: controller
      {{- end }}
      # Long enough to release the Lease.
      terminationGracePeriodSeconds: 2
      containers:
        - name: controller
          {{- include "metallb.image" (list . "controller") | nindent 10 }}
          args:
            {{- include "metallb.args" (list . "controller") | nindent 12 }}
            {{- with $own.webhookMode }}
            - --webhook-mode={{ . }}
            {{- end }}
            {{- with $own.extraArgs }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          env:
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- if .Values.frrk8s.external }}
            - name: METALLB_BGP_TYPE
              value: frr-k8s
            {{- else if and .Values.speaker.enabled .Values.speaker.frr.enabled }}
            {{- include "metallb.frrPart" (list . "env") | nindent 12 }}
            {{- end }}
            {{- if include "metallb.gossips" . }}
            - name: METALLB_ML_SECRET_NAME
              value: {{ include "metallb.gossipSecret" . }}
            {{- end }}
            - name: METALLB_DEPLOYMENT
              value: {{ include "metallb.fullname" . }}-controller
          ports:
            - name: metricshttps
              containerPort: {{ .Values.prometheus.metricsPort }}
            {{- if include "metallb.hasWebhooks" . }}
            - name: webhook-server
              containerPort: 9443
            {{- end }}
          {{- include "metallb.probes" (dict "values" $own) | nindent 10 }}
          {{- with $own.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: cert
              mountPath: /tmp/k8s-webhook-server/serving-certs
              readOnly: true
            {{- if .Values.tls.controllerMetricsTLSSecret }}
            - name: metrics-certs
              mountPath: /etc/metrics
              readOnly: true
            {{- end }}
        {{- with $own.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: cert
          secret:
            secretName: metallb-webhook-cert
            defaultMode: 420
        {{- with .Values.tls.controllerMetricsTLSSecret }}
        - name: metrics-certs
          secret:
            secretName: {{ . }}
        {{- end }}
{{- end }}

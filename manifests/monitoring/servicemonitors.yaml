# Has the Prometheus operator scrape both programs of metallb-native.yaml. Names are MetalLB's.
#
#   kubectl apply -f manifests/monitoring/servicemonitors.yaml
#
# Prometheus shows its own token, and needs permission to get /metrics, which kube-prometheus gives it. It runs as
# prometheus-k8s in the namespace monitoring here: change the subject at the end where yours does not.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: controller-monitor
  namespace: metallb-system
  labels:
    component: controller
spec:
  jobLabel: component
  selector:
    matchLabels:
      name: controller-monitor-service
  endpoints:
    - port: metricshttps
      scheme: https
      interval: 30s
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig:
        insecureSkipVerify: true
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: speaker-monitor
  namespace: metallb-system
  labels:
    component: speaker
spec:
  jobLabel: component
  selector:
    matchLabels:
      name: speaker-monitor-service
  endpoints:
    - port: metricshttps
      scheme: https
      interval: 30s
      honorLabels: true
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      tlsConfig:
        insecureSkipVerify: true
---
apiVersion: v1
kind: Service
metadata:
  name: controller-monitor-service
  namespace: metallb-system
  labels:
    name: controller-monitor-service
    component: controller
spec:
  clusterIP: None
  selector:
    component: controller
  ports:
    - name: metricshttps
      port: 9120
      targetPort: 9120
---
apiVersion: v1
kind: Service
metadata:
  name: speaker-monitor-service
  namespace: metallb-system
  labels:
    name: speaker-monitor-service
    component: speaker
spec:
  clusterIP: None
  selector:
    component: speaker
  ports:
    - name: metricshttps
      port: 9120
      targetPort: 9120
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: prometheus-k8s
  namespace: metallb-system
rules:
  - apiGroups: [""]
    resources: [pods, services, endpoints]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: prometheus-k8s
  namespace: metallb-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: prometheus-k8s
subjects:
  - kind: ServiceAccount
    name: prometheus-k8s
    namespace: monitoring

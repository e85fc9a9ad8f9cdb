# As servicemonitors.yaml, for a Prometheus that looks for PodMonitors: apply one of the two. Prometheus shows the token of
# an account that may read the metrics and nothing else, so it needs no permissions of its own but to list pods here.
#
#   kubectl apply -f manifests/monitoring/podmonitors.yaml
#
# Prometheus runs as prometheus-k8s in the namespace monitoring here: change the subject at the end where yours does not.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: controller
  namespace: metallb-system
  labels:
    component: controller
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
      component: controller
  podMetricsEndpoints:
    - port: metricshttps
      scheme: https
      interval: 30s
      honorLabels: true
      authorization:
        credentials:
          name: metallb-metrics-token
          key: token
      tlsConfig:
        insecureSkipVerify: true
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    component: speaker
spec:
  jobLabel: component
  selector:
    matchLabels:
      app: metallb
      component: speaker
  podMetricsEndpoints:
    - port: metricshttps
      scheme: https
      interval: 30s
      honorLabels: true
      authorization:
        credentials:
          name: metallb-metrics-token
          key: token
      tlsConfig:
        insecureSkipVerify: true
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: metallb-metrics-reader
  namespace: metallb-system
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
metadata:
  name: metallb-metrics-token
  namespace: metallb-system
  annotations:
    kubernetes.io/service-account.name: metallb-metrics-reader
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-metrics-reader
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-metrics-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-metrics-reader
subjects:
  - kind: ServiceAccount
    name: metallb-metrics-reader
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: prometheus-k8s
  namespace: metallb-system
rules:
  - apiGroups: [""]
    resources: [pods]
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

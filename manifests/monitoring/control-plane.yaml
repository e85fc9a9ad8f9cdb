# Scrapes the static pods of the control plane's address, beside podmonitors.yaml or servicemonitors.yaml or without them.
# The pods serve plain HTTP without a token.
#
#   kubectl apply -f manifests/monitoring/control-plane.yaml
#
# Prometheus runs as prometheus-k8s in the namespace monitoring here: change the subject at the end where yours does not.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: metallb-control-plane
  namespace: kube-system
  labels:
    component: metallb-control-plane
spec:
  jobLabel: component
  selector:
    matchLabels:
      component: metallb-control-plane
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: metallb-control-plane-prometheus
  namespace: kube-system
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: metallb-control-plane-prometheus
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: metallb-control-plane-prometheus
subjects:
  - kind: ServiceAccount
    name: prometheus-k8s
    namespace: monitoring

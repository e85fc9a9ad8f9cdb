# Lets speakers take the pods of a dead node out of all Services within seconds (docs/concepts/dead-nodes.md):
#
#   kubectl apply -f manifests/speaker-policy.yaml    # Kubernetes 1.30 or later: confines these permissions
#   kubectl apply -f manifests/node-failover.yaml
#   kubectl patch daemonset speaker -n metallb-system --type=json --patch-file=manifests/net-admin/speaker.yaml    # for detours
#   kubectl set env -n metallb-system daemonset/speaker METALLB_NODE_FAILOVER=true
#
# Deleting the other manifests leaves these two objects: kubectl delete -f manifests/node-failover.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:node-failover
  labels:
    app: metallb
rules:
  # A namespace can opt out by an annotation.
  - apiGroups: [""]
    resources: ["pods", "namespaces"]
    verbs: ["list"]
  # For egress, which follows the pods of the speaker's own node (docs/guides/egress.md).
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["watch"]
  - apiGroups: [""]
    resources: ["pods/status"]
    verbs: ["patch"]
  # With these the speakers need not wait for the EndpointSlice controller. Failover works without them, a second or more later.
  - apiGroups: ["discovery.k8s.io"]
    resources: ["endpointslices"]
    verbs: ["get", "list", "watch", "patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:node-failover
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:node-failover
subjects:
  - kind: ServiceAccount
    name: speaker
    namespace: metallb-system

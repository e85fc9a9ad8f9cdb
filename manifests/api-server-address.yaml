# Lets speakers write the endpoints of a Service with the annotation metallb-ts/api-server (docs/guides/api-server.md).
# The permission ends at the border of their own namespace, and speaker-policy.yaml confines it further.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: api-server-address
  namespace: metallb-system
  labels:
    app: metallb
rules:
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: api-server-address
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: api-server-address
subjects:
  - kind: ServiceAccount
    name: speaker
    namespace: metallb-system

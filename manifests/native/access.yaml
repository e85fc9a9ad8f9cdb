# Who the two programs are, and what they may do: what metallb-ts or MetalLB v0.16 needs, as either one's images run with
# this file. test/kube/permissions.test.ts compares it with what both ask of a cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    app: metallb
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
rules:
  # The authorities of the webhooks, and the key of the speakers' gossip.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create, get, list, update, watch]
  # Which controller allocates.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, get, list, update, watch]
  # The history, and the list of DHCP leases. Permission to create cannot be confined to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [metallb-ts-history, metallb-ts-dhcp-leases]
    verbs: [update]
  # The owner of the gossip's key and of the Lease.
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [controller]
    verbs: [get]
  # The webhooks compare what is there with what is to come.
  - apiGroups: [metallb.io]
    resources: [bgppeers]
    verbs: [get, list]
  - apiGroups: [metallb.io]
    resources: [ipaddresspools, bgpadvertisements, l2advertisements, communities]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [ipaddresspools/status]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pod-lister
  namespace: metallb-system
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, get]
  # A BGPPeer may name any Secret for its password, so the controller keeps the webhooks' keys out of Secrets (WH-20).
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [bfdprofiles, bgpadvertisements, bgppeers, communities, ipaddresspools, l2advertisements]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [servicebgpstatuses]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [servicebgpstatuses/status]
    verbs: [patch]
  # A node with pods that have egress claims its source ports by a Lease (EGR-13).
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, delete, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:controller
  labels:
    app: metallb
rules:
  # Who asks for the metrics, and may they: the plain manifest of v0.16 forgets both (INS-25).
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [""]
    resources: [services, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  # To keep the address of the control plane from Services. Only its static pods are read (CP-16).
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [services/status]
    verbs: [update]
  # An event that comes again is counted up.
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # The history is made from the speakers' events.
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
  # The authority of the webhooks' certificates is written into their registrations.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [metallb-webhook-configuration]
    verbs: [get, patch, update]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    verbs: [list, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [bgppeers.metallb.io]
    verbs: [get, patch, update]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates]
    verbs: [create, get, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:speaker
  labels:
    app: metallb
rules:
  # Who asks for the metrics, and may they (INS-25).
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # Both patch a report of theirs that another release or somebody else has changed.
  - apiGroups: [metallb.io]
    resources: [servicel2statuses]
    verbs: [create, delete, get, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates]
    verbs: [create, get, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [servicel2statuses/status, configurationstates/status]
    verbs: [patch]
  # Endpoints for `metallb explain` in the pod, where a Service has no slices.
  - apiGroups: [""]
    resources: [services, endpoints, nodes, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  # To tell a broken port from one that is only closed to the nodes (PORT-9).
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: controller
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pod-lister
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pod-lister
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
  - kind: ServiceAccount
    name: speaker
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:controller
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:controller
subjects:
  - kind: ServiceAccount
    name: controller
    namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: metallb-system:speaker
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:speaker
subjects:
  - kind: ServiceAccount
    name: speaker
    namespace: metallb-system

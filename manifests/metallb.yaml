# metallb-ts in the shape of MetalLB v0.9.5: the same objects, names, labels, flags and permissions, and a Role for a Lease.
# Kubernetes 1.25 and later no longer know PodSecurityPolicy: `kubectl apply` then reports the two
# objects of that kind, creates all others, and nothing is missing.
apiVersion: policy/v1beta1
kind: PodSecurityPolicy
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
spec:
  privileged: false
  allowPrivilegeEscalation: false
  defaultAllowPrivilegeEscalation: false
  allowedCapabilities: []
  allowedHostPaths: []
  defaultAddCapabilities: []
  requiredDropCapabilities:
    - ALL
  readOnlyRootFilesystem: true
  hostIPC: false
  hostNetwork: false
  hostPID: false
  fsGroup:
    rule: MustRunAs
    ranges:
      - { min: 1, max: 65535 }
  runAsUser:
    rule: MustRunAs
    ranges:
      - { min: 1, max: 65535 }
  supplementalGroups:
    rule: MustRunAs
    ranges:
      - { min: 1, max: 65535 }
  seLinux:
    rule: RunAsAny
  volumes:
    - configMap
    - secret
    - emptyDir
---
apiVersion: policy/v1beta1
kind: PodSecurityPolicy
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    app: metallb
spec:
  privileged: true
  allowPrivilegeEscalation: false
  defaultAllowPrivilegeEscalation: false
  allowedCapabilities:
    - NET_ADMIN
    - NET_RAW
    - SYS_ADMIN
  allowedHostPaths: []
  defaultAddCapabilities: []
  requiredDropCapabilities:
    - ALL
  readOnlyRootFilesystem: true
  hostIPC: false
  hostNetwork: true
  hostPID: false
  hostPorts:
    - { min: 7472, max: 7472 }
  fsGroup:
    rule: RunAsAny
  runAsUser:
    rule: RunAsAny
  supplementalGroups:
    rule: RunAsAny
  seLinux:
    rule: RunAsAny
  volumes:
    - configMap
    - secret
    - emptyDir
---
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
kind: ClusterRole
metadata:
  name: metallb-system:controller
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch, update]
  - apiGroups: [""]
    resources: [services/status]
    verbs: [update]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # The history is made from the speakers' events.
  - apiGroups: [""]
    resources: [events]
    verbs: [list, watch]
  - apiGroups: [policy]
    resources: [podsecuritypolicies]
    resourceNames: [controller]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: metallb-system:speaker
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [services, endpoints, nodes]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  - apiGroups: [policy]
    resources: [podsecuritypolicies]
    resourceNames: [speaker]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: config-watcher
  namespace: metallb-system
  labels:
    app: metallb
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch]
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
    verbs: [list]
---
# Which controller allocates, during a roll-out or with two replicas. metallb-native.yaml has a Role of the same name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create, get, list, update, watch]
  # The history. Permission to create cannot be confined to a name.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [create]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [metallb-ts-history]
    verbs: [update]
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
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: config-watcher
  namespace: metallb-system
  labels:
    app: metallb
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: config-watcher
subjects:
  - kind: ServiceAccount
    name: controller
  - kind: ServiceAccount
    name: speaker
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
    name: speaker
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
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    app: metallb
    component: speaker
spec:
  # The next node's speaker is replaced only when this one answers for addresses. MetalLB's speaker is Ready some seconds
  # before it knows its Services: without this wait a quick roll-out of its image leaves nobody to answer.
  minReadySeconds: 10
  selector:
    matchLabels:
      app: metallb
      component: speaker
  template:
    metadata:
      labels:
        app: metallb
        component: speaker
      annotations:
        prometheus.io/port: "7472"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: speaker
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      terminationGracePeriodSeconds: 2
      tolerations:
        - key: node-role.kubernetes.io/master
          effect: NoSchedule
        # The name of that taint since Kubernetes 1.24: without it a cluster of one node would have no speaker.
        - key: node-role.kubernetes.io/control-plane
          effect: NoSchedule
      # A node without speaker announces nothing, so it is the last pod to leave a full node.
      priorityClassName: system-node-critical
      containers:
        - name: speaker
          image: localhost/metallb-ts/speaker:v0.2.0
          # An image that was loaded onto the node by hand is used as it is.
          imagePullPolicy: IfNotPresent
          args:
            - --port=7472
            - --config=config
          env:
            - name: METALLB_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: METALLB_HOST
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: METALLB_ML_BIND_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            # Where port 7946 is taken:
            # - name: METALLB_ML_BIND_PORT
            #   value: "7946"
            - name: METALLB_ML_LABELS
              value: app=metallb,component=speaker
            - name: METALLB_ML_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Not optional: without the secret the pod waits in CreateContainerConfigError.
            - name: METALLB_ML_SECRET_KEY
              valueFrom:
                secretKeyRef:
                  name: memberlist
                  key: secretkey
          ports:
            - name: monitoring
              containerPort: 7472
          # A roll-out stops at the first speaker that cannot serve. The path is /readyz under a name that MetalLB's image has too.
          readinessProbe:
            httpGet:
              path: /metrics?readyz
              port: 7472
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 5
          # No CPU limit: it stops a busy speaker for so long that the others take it for dead.
          resources:
            requests:
              cpu: 100m
              memory: 100Mi
            limits:
              memory: 100Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
              add:
                - NET_ADMIN
                - NET_RAW
                - SYS_ADMIN
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller
  namespace: metallb-system
  labels:
    app: metallb
    component: controller
spec:
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app: metallb
      component: controller
  template:
    metadata:
      labels:
        app: metallb
        component: controller
      annotations:
        prometheus.io/port: "7472"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: controller
      nodeSelector:
        kubernetes.io/os: linux
      # For a second replica, which helps only on another node.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: metallb
                    component: controller
      # Long enough to release the Lease.
      terminationGracePeriodSeconds: 2
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
      containers:
        - name: controller
          image: localhost/metallb-ts/controller:v0.2.0
          imagePullPolicy: IfNotPresent
          args:
            - --port=7472
            - --config=config
          ports:
            - name: monitoring
              containerPort: 7472
          # No CPU limit: with v0.9.5's 100m a start with many Services takes ten times as long.
          resources:
            requests:
              cpu: 100m
              memory: 100Mi
            limits:
              memory: 100Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL

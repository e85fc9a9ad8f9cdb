# Interfaces that layer 2 never announces on. Read once, when a speaker starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  namespace: metallb-system
data:
  excludel2.yaml: |
    announcedInterfacesToExclude:
      - "^docker.*"
      - "^cbr.*"
      - "^dummy.*"
      - "^virbr.*"
      - "^lxcbr.*"
      - "^veth.*"
      - "^lo$"
      - "^cali.*"
      - "^tunl.*"
      - "^flannel.*"
      - "^kube-ipvs.*"
      - "^cni.*"
      - "^nodelocaldns.*"
      - "^lxc.*"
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
        prometheus.io/port: "9120"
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
        fsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: controller
          image: IMAGES/controller:VERSION
          args:
            - --port=9120
            - --log-level=info
          env:
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: METALLB_ML_SECRET_NAME
              value: memberlist
            - name: METALLB_DEPLOYMENT
              value: controller
          ports:
            - name: metricshttps
              containerPort: 9120
            - name: webhook-server
              containerPort: 9443
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /healthz
              port: 17472
            initialDelaySeconds: 10
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: 17472
            initialDelaySeconds: 10
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
            failureThreshold: 3
          # Without a request a pod is the first to end when memory is short.
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: cert
              mountPath: /tmp/k8s-webhook-server/serving-certs
              readOnly: true
      volumes:
        - name: cert
          secret:
            secretName: metallb-webhook-cert
            defaultMode: 420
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
        prometheus.io/port: "9120"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: speaker
      hostNetwork: true
      nodeSelector:
        kubernetes.io/os: linux
      terminationGracePeriodSeconds: 2
      tolerations:
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      # A node without speaker announces nothing, so it is the last pod to leave a full node.
      priorityClassName: system-node-critical
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: speaker
          image: IMAGES/speaker:VERSION
          args:
            - --port=9120
            - --log-level=info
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
            - name: METALLB_ML_BIND_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: METALLB_ML_LABELS
              value: app=metallb,component=speaker
            - name: METALLB_ML_SECRET_KEY_PATH
              value: /etc/ml_secret_key
          ports:
            - name: metricshttps
              containerPort: 9120
            - name: memberlist-tcp
              containerPort: 7946
            - name: memberlist-udp
              containerPort: 7946
              protocol: UDP
          livenessProbe:
            httpGet:
              path: /healthz
              port: 17472
              host: 127.0.0.1
            initialDelaySeconds: 10
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: 17472
              host: 127.0.0.1
            initialDelaySeconds: 10
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 1
            failureThreshold: 3
          # Without a request a pod is the first to end when memory is short.
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
              add:
                - NET_RAW
          volumeMounts:
            # The controller makes the Secret; until then the pod waits.
            - name: memberlist
              mountPath: /etc/ml_secret_key
              readOnly: true
            - name: metallb-excludel2
              mountPath: /etc/metallb
              readOnly: true
            - name: memberlist-config
              mountPath: /etc/metallb/memberlist
              readOnly: true
      volumes:
        - name: memberlist
          secret:
            secretName: memberlist
            defaultMode: 420
        - name: metallb-excludel2
          configMap:
            name: metallb-excludel2
            defaultMode: 256
        - name: memberlist-config
          configMap:
            name: metallb-memberlist-config
            optional: true

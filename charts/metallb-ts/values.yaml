# Values of MetalLB's chart keep their names and meaning here, so a values file for its versions 0.13 to 0.16 serves this chart
# too. The notes of the release name those that have no effect.
# What only this chart knows is marked "ours".

# Secrets for a private registry: [{name: my-registry}].
imagePullSecrets: []
# Both change the names of objects. Labels that selectors use follow nameOverride, so it cannot change after the installation.
nameOverride: ""
fullnameOverride: ""
# Serve only Services with this spec.loadBalancerClass; empty: those without a class.
loadBalancerClass: ""

# Ours: pools, advertisements, peers, communities and BFD profiles as part of the release. A Job writes them after each install,
# upgrade and rollback, and deletes those that have left the lists. While no list is set, the chart leaves all such objects alone.
# An entry has a name, the spec of the custom resource, and labels and annotations if you like.
configuration:
  # Such as [{name: lan, spec: {addresses: [192.168.1.240-192.168.1.249]}}].
  ipAddressPools:
  # Such as [{name: lan}], which announces all pools.
  l2Advertisements:
  bgpAdvertisements:
  # spec.password is moved to a Secret. With spec.passwordSecret and a Secret of your own it is not in the values at all.
  bgpPeers:
  communities:
  bfdProfiles:
  # Refuse a change of the pools by which a Service would lose its address.
  protectAddressesInUse: true

rbac:
  # False: you bring roles and bindings yourself.
  create: true

# TLS of the metrics pages.
tls:
  # IANA names, comma separated; used by TLS 1.2 only.
  cipherSuites: ""
  # Curve numbers, comma separated, such as "29,4588".
  curvePreferences: ""
  # VersionTLS12 or VersionTLS13; empty: VersionTLS13.
  minVersion: ""
  # Secrets with tls.crt and tls.key; empty: each program makes a certificate when it starts.
  controllerMetricsTLSSecret: ""
  speakerMetricsTLSSecret: ""

prometheus:
  # The annotations prometheus.io/scrape, port and scheme on the pods.
  scrapeAnnotations: false
  # Port of both programs' metrics, always HTTPS.
  metricsPort: 9120
  # Let Prometheus find pods and endpoints in this namespace. Beside a monitor it needs the next two values.
  rbacPrometheus: true
  # The ServiceAccount that Prometheus runs as, and its namespace, such as prometheus-k8s and monitoring.
  serviceAccount: ""
  namespace: ""

  # For the Prometheus operator. Choose one of podMonitor and serviceMonitor.
  podMonitor:
    enabled: false
    additionalLabels: {}
    annotations: {}
    # Pod label whose value becomes the label "job".
    jobLabel: app.kubernetes.io/name
    # Such as 30s; unset: Prometheus' own.
    interval:
    metricRelabelings: []
    relabelings: []
    tlsConfig:
      insecureSkipVerify: true
  serviceMonitor:
    enabled: false
    speaker:
      additionalLabels: {}
      annotations: {}
      tlsConfig:
        insecureSkipVerify: true
    controller:
      additionalLabels: {}
      annotations: {}
      tlsConfig:
        insecureSkipVerify: true
    jobLabel: app.kubernetes.io/name
    interval:
    metricRelabelings: []
    relabelings: []
  # Ours: a PodMonitor for the static pods of the control plane's address, beside either of the above. It has the labels,
  # annotations, interval and relabelings of podMonitor. With rbacPrometheus, Prometheus may list the pods of kube-system.
  controlPlaneMonitor:
    enabled: false

  # Alerts for the Prometheus operator. Each can be switched off and labelled.
  prometheusRule:
    enabled: false
    additionalLabels: {}
    annotations: {}
    # MetalLBStaleConfig
    staleConfig:
      enabled: true
      labels:
        severity: warning
    # MetalLBConfigNotLoaded
    configNotLoaded:
      enabled: true
      labels:
        severity: warning
    # MetalLBAddressPoolExhausted
    addressPoolExhausted:
      enabled: true
      labels:
        severity: critical
      # Regular expression of pool names to leave out.
      excludePools: ""
    # MetalLBAddressPoolUsage75Percent and so on: one alert for each threshold.
    addressPoolUsage:
      enabled: true
      thresholds:
        - percent: 75
          labels:
            severity: warning
        - percent: 85
          labels:
            severity: warning
        - percent: 95
          labels:
            severity: critical
      excludePools: ""
    # MetalLBBGPSessionDown
    bgpSessionDown:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBAddressNotAnswered: another speaker asks for an address and gets no or a wrong answer.
    addressNotAnswered:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBAddressConflict: another machine uses an address of ours.
    addressConflict:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBAddressAnnouncedTwice: two nodes announce one address by layer 2.
    addressAnnouncedTwice:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBAddressWithheld: an address of a pool is given to nobody, because another machine has it.
    addressWithheld:
      enabled: true
      labels:
        severity: warning
    # Ours, MetalLBPortUnreached: another speaker connects to a port of a Service, and no pod answers.
    portUnreached:
      enabled: true
      labels:
        severity: warning
    # Ours, MetalLBAddressUnannounced: a Service has an address and endpoints, and no node may announce it.
    addressUnannounced:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBSpeakerDown: a speaker has not answered Prometheus for 5 minutes.
    speakerDown:
      enabled: true
      labels:
        severity: warning
    # Ours, MetalLBControllerDown: for 5 minutes no controller has run and held the Lease.
    controllerDown:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBAddressMovesOften: an address has changed its node more than 5 times in 30 minutes.
    addressMovesOften:
      enabled: true
      labels:
        severity: warning
    # Ours, MetalLBControlPlaneNoOwner: for a minute no pod has owned the control plane's address.
    controlPlaneNoOwner:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBControlPlaneSeveralOwners: two nodes have that address.
    controlPlaneSeveralOwners:
      enabled: true
      labels:
        severity: critical
    # Ours, MetalLBControlPlaneNoStandby: for 5 minutes no other node could have taken it.
    controlPlaneNoStandby:
      enabled: true
      labels:
        severity: warning
    # Ours, MetalLBControlPlaneProblem: one of its pods has had a problem for 5 minutes.
    controlPlaneProblem:
      enabled: true
      labels:
        severity: warning
    # Rules of your own, appended as they are.
    extraAlerts: []

  # Ours: the dashboard as a ConfigMap, for Grafana's sidecar.
  grafanaDashboard:
    enabled: false
    # What the sidecar looks for.
    labels:
      grafana_dashboard: "1"
    annotations: {}

# Gives addresses.
controller:
  enabled: true
  # Ours: with 2, one allocates, the other takes over within 10 s of its death, and both serve webhooks. Unset: 1.
  # MetalLB's image needs 1.
  replicas:
  # all, debug, info, warn, error or none.
  logLevel: info
  # Path of the program in an image with another entry point.
  # command: /controller
  # Ours: more flags, such as [--pprof-bind-address=127.0.0.1:6060].
  extraArgs: []
  # enabled, disabled (nothing checks what is applied) or onlywebhook (no addresses are given).
  webhookMode: enabled
  image:
    repository: localhost/metallb-ts/controller
    # Unset: this chart's appVersion.
    tag:
    pullPolicy:
  strategy:
    type: RollingUpdate
  serviceAccount:
    create: true
    # Empty: made of the release's name.
    name: ""
    annotations: {}
  # Of the pod. With it the controller passes the pod security level "restricted".
  securityContext:
    runAsNonRoot: true
    runAsUser: 65534
    fsGroup: 65534
    seccompProfile:
      type: RuntimeDefault
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  runtimeClassName: ""
  affinity: {}
  podAnnotations: {}
  labels: {}
  # One server answers both probes, at the port of livenessProbe.
  livenessProbe:
    enabled: true
    port: 17472
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  readinessProbe:
    enabled: true
    port: 17472
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  extraContainers: []

# Announces addresses, on every node.
speaker:
  enabled: true
  # command: /speaker
  logLevel: info
  # Ours: more flags.
  extraArgs: []
  # Run on control plane nodes too.
  tolerateMaster: true
  # How speakers find out which of them are alive. Without it they must run on all nodes.
  memberlist:
    enabled: true
    mlBindPort: 7946
    # An address instead of the pod's.
    mlBindAddrOverride: ""
    mlSecretKeyPath: /etc/ml_secret_key
  # Slower timers for speakers that are far from each other.
  wanConfig: false
  # Ours: notice a dead speaker in under a second; false: by memberlist's own timers.
  fastFailover: true
  # Ours: how long a node may be silent before its addresses move, from 250ms to 1m, such as 3s. Empty: 500ms. A longer time
  # keeps open connections where links blink, and a real death then costs that long.
  failoverTime: ""
  # Ours: how long addresses stay on a living node whose speaker is away, as in a restart or a roll-out. Empty: 2m.
  # 0s: they move at once, as in MetalLB.
  restartGrace: ""
  # Ours: hand addresses over while the interfaces that they are announced on are down.
  linkHandover: true
  # Ours: take the pods of a dead node out of all Services within seconds. It adds permission to write the status of pods,
  # and the capability NET_ADMIN.
  nodeFailover: false
  # Ours: with nodeFailover, how long a node may stand still before its pods are marked, up to 20s. Empty: 5s.
  stallTime: ""
  # Ours: speakers may read all pods, so that egress checks whose a pod is, and covers its first connection. nodeFailover includes it.
  watchPods: false
  # Ours: speakers may write EndpointSlices in their own namespace, for a Service with the annotation metallb-ts/api-server.
  apiServerAddress: false
  # Ours: confine what a speaker may write and who may write its events by ValidatingAdmissionPolicies, where the cluster has them (Kubernetes 1.30).
  admissionPolicy: true
  # Ours: open TCP connections survive when their address moves. It adds the capability NET_ADMIN.
  keepConnections: false
  # Ours: announced addresses answer ping. With netAdmin clients see no ICMP errors beside the replies.
  answerPing: false
  # Ours: a port that an address does not serve refuses connections at once. It adds the capability NET_ADMIN.
  refuseClosedPorts: false
  # Ours: add the capability NET_ADMIN, with which Services can be balanced, and open connections survive metallb evacuate.
  netAdmin: false
  # Ours: see on the wire whether addresses of other nodes are answered, and who else uses ours.
  wireCheck: true
  # Ours: connect to the TCP ports of addresses that other nodes announce, and report where a connection ends.
  portCheck: true
  # Ours: who answers ARP and NDP. packet: the speaker. auto: the kernel where the node can (Linux 6.6), else the speaker.
  # kernel: a speaker that cannot does not start. auto and kernel add the capabilities BPF and NET_ADMIN.
  layer2Responder: packet
  # Never announce on interfaces of containers and bridges (ConfigMap metallb-excludel2).
  excludeInterfaces:
    enabled: true
  # Announce from nodes with the label node.kubernetes.io/exclude-from-external-load-balancers too.
  ignoreExcludeLB: false
  # Seconds between further gratuitous ARP and NDP frames for each address. null or 0: only when the owner changes.
  gratuitousARPInterval: null
  # Milliseconds to collect changes for FRR.
  bgpDebounceTimeout: null
  image:
    repository: localhost/metallb-ts/speaker
    tag:
    pullPolicy:
  updateStrategy:
    type: RollingUpdate
  serviceAccount:
    create: true
    name: ""
    annotations: {}
  # Of the pod.
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  # Name of the Secret that encrypts what speakers tell each other. The controller makes it if there is none.
  # Empty: made of the release's name.
  secretName: ""
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
  nodeSelector: {}
  tolerations: []
  # A node without speaker announces nothing, so it is the last pod to leave a full node.
  priorityClassName: system-node-critical
  affinity: {}
  runtimeClassName: ""
  podAnnotations: {}
  labels: {}
  livenessProbe:
    enabled: true
    port: 17472
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  readinessProbe:
    enabled: true
    port: 17472
    failureThreshold: 3
    initialDelaySeconds: 10
    periodSeconds: 10
    successThreshold: 1
    timeoutSeconds: 1
  extraContainers: []

  # BGP by an FRR in the speaker's pod, as MetalLB had it before frr-k8s, in place of the speaker's own BGP.
  frr:
    enabled: false
    image:
      repository: quay.io/frrouting/frr
      tag: 10.5.3
      pullPolicy:
    metricsPort: 9121
    resources: {}
  # Of that FRR, which the kubelet may restart by livenessProbe.
  startupProbe:
    enabled: true
    failureThreshold: 30
    periodSeconds: 5
  reloader:
    resources: {}
  frrMetrics:
    resources: {}
  initContainers:
    cpFrrFiles:
      resources: {}
    cpReloader:
      resources: {}
    cpMetrics:
      resources: {}

crds:
  # The definitions of IPAddressPool, L2Advertisement and so on.
  enabled: true
  # Ours: helm uninstall leaves the definitions, and with them all pools. False: it deletes both.
  keep: true
  # Ignore: what is applied while the controller is away passes unchecked. Fail: it is refused.
  validationFailurePolicy: Fail

# BGP by frr-k8s, which its own chart installs, in place of the speakers' own BGP.
frrk8s:
  # No effect: this chart brings no frr-k8s.
  enabled: false
  # The speakers tell a frr-k8s in this namespace what to announce.
  external: false
  namespace: ""
  # frr-k8s reads the passwords of peers in MetalLB's namespace itself.
  secretPassthrough: false
# Values of the chart frr-k8s, which is not part of this one.
frr-k8s: {}

networkpolicies:
  # Let the controller reach the API server and be reached for metrics and webhooks, and nothing else.
  enabled: false
  # Forbid all traffic of other pods in the namespace.
  defaultDeny: false
  # Port of the API server's endpoints.
  apiPort: 6443

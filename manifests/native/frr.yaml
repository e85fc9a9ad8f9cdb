# The parts of metallb-frr.yaml that metallb-native.yaml does not have. The chart uses this file too.
#
# The data of the ConfigMap frr-startup.
startup:
  # With -p 0 bgpd does not listen, so other programs on the node can use port 179.
  daemons: |
    bgpd=yes
    bfdd=yes
    vtysh_enable=yes
    zebra_options="-A 127.0.0.1 -s 90000000 --limit-fds 100000"
    bgpd_options="-A 127.0.0.1 -p 0 --limit-fds 100000"
    staticd_options="-A 127.0.0.1 --limit-fds 100000"
    bfdd_options="-A 127.0.0.1 --limit-fds 100000"
  vtysh.conf: |
    service integrated-vtysh-config
  # FRR starts with it. The speaker replaces it.
  frr.conf: |
    log stdout informational
# For controller and speaker.
env:
  - name: METALLB_BGP_TYPE
    value: frr
# For the container speaker.
speaker:
  env:
    - name: FRR_CONFIG_FILE
      value: /etc/frr_reloader/frr.conf
    - name: FRR_RELOADER_PID_FILE
      value: /etc/frr_reloader/reloader.pid
  volumeMounts:
    - name: reloader
      mountPath: /etc/frr_reloader
initContainers:
  # FRR's daemons need files that belong to their user.
  - name: cp-frr-files
    image: quay.io/frrouting/frr:10.5.3
    command: [/bin/sh, -c, cp -rLf /tmp/frr/* /etc/frr/]
    securityContext:
      runAsUser: 100
      runAsGroup: 101
    volumeMounts:
      - name: frr-startup
        mountPath: /tmp/frr
      - name: frr-conf
        mountPath: /etc/frr
  - name: cp-reloader
    image: IMAGES/speaker:VERSION
    command: [/cp-tool, /frr-reloader.sh, /etc/frr_reloader/frr-reloader.sh]
    volumeMounts:
      - name: reloader
        mountPath: /etc/frr_reloader
  - name: cp-metrics
    image: IMAGES/speaker:VERSION
    command: [/cp-tool, /frr-metrics, /etc/frr_metrics/frr-metrics]
    volumeMounts:
      - name: metrics
        mountPath: /etc/frr_metrics
containers:
  - name: frr
    image: quay.io/frrouting/frr:10.5.3
    command: [/bin/sh, -c, /sbin/tini -- /usr/lib/frr/docker-start]
    env:
      - name: TINI_SUBREAPER
        value: "true"
    startupProbe:
      httpGet:
        path: /livez
        port: 9121
        scheme: HTTPS
      failureThreshold: 30
      periodSeconds: 5
    livenessProbe:
      httpGet:
        path: /livez
        port: 9121
        scheme: HTTPS
      failureThreshold: 3
      periodSeconds: 5
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities:
        add: [NET_ADMIN, NET_RAW, SYS_ADMIN, NET_BIND_SERVICE]
    volumeMounts:
      - name: frr-sockets
        mountPath: /var/run/frr
      - name: frr-conf
        mountPath: /etc/frr
      - name: frr-tmp
        mountPath: /var/tmp/frr
      - name: frr-lib
        mountPath: /var/lib/frr
  # Loads the configuration that the speaker writes.
  - name: reloader
    image: quay.io/frrouting/frr:10.5.3
    command: [/etc/frr_reloader/frr-reloader.sh]
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
    volumeMounts:
      - name: frr-sockets
        mountPath: /var/run/frr
      - name: frr-conf
        mountPath: /etc/frr
      - name: reloader
        mountPath: /etc/frr_reloader
      - name: frr-log
        mountPath: /var/log/frr
  - name: frr-metrics
    image: quay.io/frrouting/frr:10.5.3
    command: [/etc/frr_metrics/frr-metrics]
    args:
      - --metrics-port=9121
      - --metrics-bind-address=0.0.0.0
    env:
      - name: VTYSH_HISTFILE
        value: /dev/null
    ports:
      - name: frrmetricshttps
        containerPort: 9121
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
    volumeMounts:
      - name: frr-sockets
        mountPath: /var/run/frr
      - name: frr-conf
        mountPath: /etc/frr
      - name: metrics
        mountPath: /etc/frr_metrics
# Empty directories. The ConfigMap frr-startup is a volume too.
volumes: [frr-sockets, frr-conf, reloader, metrics, frr-tmp, frr-lib, frr-log]

# Alerts for the Prometheus operator. The names of the first seven are MetalLB's; the others need metallb-ts.
#
#   kubectl apply -f manifests/monitoring/alerts.yaml
#
# An operator may look for rules with certain labels only, such as `release: kube-prometheus-stack`: add them below.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: metallb
  namespace: metallb-system
  labels:
    app: metallb
spec:
  groups:
    - name: metallb.rules
      rules:
        - alert: MetalLBStaleConfig
          expr: metallb_k8s_client_config_stale_bool == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.pod }} works with an old configuration"
            description: >-
              The latest configuration is invalid, so {{ $labels.pod }} keeps the one before.
              `kubectl get configurationstates -n {{ $labels.namespace }} -o yaml` names the fault.
        - alert: MetalLBConfigNotLoaded
          expr: metallb_k8s_client_config_loaded_bool == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.pod }} has no configuration"
            description: >-
              There is no IPAddressPool yet, or none that is valid, so no Service gets an address.
              `kubectl get ipaddresspools,configurationstates -n {{ $labels.namespace }}` shows which.
        - alert: MetalLBAddressPoolExhausted
          expr: metallb_allocator_addresses_in_use_total{pool!~""} >= metallb_allocator_addresses_total
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "Pool {{ $labels.pool }} has no free address"
            description: New Services stay without an address until one is deleted or the IPAddressPool grows.
        - alert: MetalLBAddressPoolUsage75Percent
          expr: 100 * metallb_allocator_addresses_in_use_total{pool!~""} / metallb_allocator_addresses_total > 75
          labels:
            severity: warning
          annotations:
            summary: "More than 75 % of pool {{ $labels.pool }} is in use"
            description: "{{ $value | printf \"%.0f\" }} % of its addresses are held by Services."
        - alert: MetalLBAddressPoolUsage85Percent
          expr: 100 * metallb_allocator_addresses_in_use_total{pool!~""} / metallb_allocator_addresses_total > 85
          labels:
            severity: warning
          annotations:
            summary: "More than 85 % of pool {{ $labels.pool }} is in use"
            description: "{{ $value | printf \"%.0f\" }} % of its addresses are held by Services."
        - alert: MetalLBAddressPoolUsage95Percent
          expr: 100 * metallb_allocator_addresses_in_use_total{pool!~""} / metallb_allocator_addresses_total > 95
          labels:
            severity: critical
          annotations:
            summary: "More than 95 % of pool {{ $labels.pool }} is in use"
            description: "{{ $value | printf \"%.0f\" }} % of its addresses are held by Services."
        # The second metric is that of frr-k8s.
        - alert: MetalLBBGPSessionDown
          expr: metallb_bgp_session_up == 0 or frrk8s_bgp_session_up == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.pod }} has no BGP session with {{ $labels.peer }}"
            description: The router does not learn the addresses of Services from this node.
        # Nobody, another machine or two machines answer: what another speaker saw when it asked.
        - alert: MetalLBAddressNotAnswered
          # Older speakers have only the second name.
          expr: max by (ip, seen) (metallb_speaker_wire_failing or metallb_speaker_wire_trouble) == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $labels.ip }} is not answered as it should be: {{ $labels.seen }}"
            description: >-
              A speaker of another node asks for the address on the network, and no machine answers (nobody), another one than the
              node that announces it (wrong), or two do (two). `metallb explain` names the node that should.
        - alert: MetalLBAddressConflict
          expr: max by (ip) (metallb_speaker_wire_conflicts) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "Another machine uses {{ $labels.ip }}"
            description: >-
              The event AddressConflict of the Service names the machine's MAC address. Give it another address, or take this one out
              of the pool.
        - alert: MetalLBAddressAnnouncedTwice
          expr: count by (service, ip) (metallb_speaker_announced{protocol="layer2"} == 1) > 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} nodes announce {{ $labels.ip }} of {{ $labels.service }}"
            description: Their speakers do not see each other. Let TCP and UDP port 7946 pass between the nodes.
        - alert: MetalLBAddressWithheld
          expr: metallb_controller_probe_withheld_addresses > 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ $value }} addresses of pool {{ $labels.pool }} are used by other machines"
            description: No Service is given them. Take them out of the pool, or free them.
        - alert: MetalLBPortUnreached
          expr: max by (service, port) (metallb_speaker_port_unreached) == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "Clients do not reach port {{ $labels.port }} of {{ $labels.service }}"
            description: >-
              A speaker of another node connects to the port, and no pod answers. `metallb explain` says where the connection ends.
        # A Service that is scaled to zero is no fault.
        - alert: MetalLBAddressUnannounced
          expr: max by (service, ip, reason) (metallb_speaker_unannounced{reason!="no_endpoints"}) == 1
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "No node announces {{ $labels.ip }} of {{ $labels.service }}: {{ $labels.reason }}"
            description: The Service has an address that no client reaches. `metallb explain` gives the reason of each node.
        # The operator labels each target with its container. Without it, a speaker is known by what it served.
        - alert: MetalLBSpeakerDown
          expr: |-
            up{container="speaker"} == 0
            or (up == 0 and on (job, instance) last_over_time(metallb_speaker_ring_members[1d]))
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "The speaker at {{ $labels.instance }} does not answer"
            description: >-
              Its pod or its node is down, or Prometheus does not reach it. `metallb members` shows whether the other speakers hear it.
        # Counts the minutes in which a node began to announce what another one had. A speaker that restarts moves nothing.
        - alert: MetalLBAddressMovesOften
          expr: |-
            sum by (service, ip) (count_over_time((
              (max by (service, ip, node) (metallb_speaker_announced{protocol="layer2"})
                unless max by (service, ip, node) (metallb_speaker_announced{protocol="layer2"} offset 1m))
              and on (service, ip) count by (service, ip) (
                max by (service, ip, node) (last_over_time(metallb_speaker_announced{protocol="layer2"}[3m]))) > 1
            )[30m:1m])) > 5
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: "{{ $labels.ip }} of {{ $labels.service }} has moved {{ $value }} times in 30 minutes"
            description: Each move can break open connections. `metallb explain` lists the latest moves with their reasons.
        # A deleted pod has no series at all, so the installation is known by what its programs have served. The controllers of
        # MetalLB and of older releases lack the first metric, and have series of pools while they allocate.
        - alert: MetalLBControllerDown
          expr: |-
            count by (namespace) (last_over_time(metallb_k8s_client_config_loaded_bool[1d]))
            unless on (namespace) (
              metallb_controller_allocating == 1
              or (metallb_allocator_addresses_total unless on (job, instance) metallb_controller_allocating))
          for: 5m
          labels:
            severity: critical
          annotations:
            summary: "No controller in {{ $labels.namespace }} gives addresses"
            description: >-
              The controller is down, holds no Lease, or Prometheus does not reach it. Existing Services keep working, and new ones
              stay pending. `kubectl get pods,leases -n {{ $labels.namespace }}` shows which.
        # The owner may be a pod that Prometheus does not reach, so all members must have been scraped.
        - alert: MetalLBControlPlaneNoOwner
          expr: |-
            sum by (address) (metallb_control_plane_owner) == 0
            and count by (address) (metallb_control_plane_owner) >= max by (address) (metallb_control_plane_members)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "No node has the control plane's address {{ $labels.address }}"
            description: Clients may reach no API server. On a control plane node, `metallb doctor` or `curl 127.0.0.1:17474/status` says why.
        - alert: MetalLBControlPlaneSeveralOwners
          expr: count by (address) (max by (address, instance) (metallb_control_plane_owner) == 1) > 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: "{{ $value }} nodes have the control plane's address {{ $labels.address }}"
            description: Their pods do not hear each other, and connections to the API break. `metallb doctor` names the nodes and the cause.
        # A control plane that has always had one node is as it is meant to be.
        - alert: MetalLBControlPlaneNoStandby
          expr: |-
            (sum by (address) (metallb_control_plane_owner) == 1)
            and (max by (address) (max_over_time(metallb_control_plane_members[1d])) > 1)
            unless on (address) (metallb_control_plane_serving == 1 unless on (address, instance) metallb_control_plane_owner == 1)
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "No other node could take the control plane's address {{ $labels.address }}"
            description: If its owner fails, clients reach no API server. `metallb doctor` says what the other nodes lack.
        - alert: MetalLBControlPlaneProblem
          expr: max by (instance, pod, code) (metallb_control_plane_problem) == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: "The pod of the control plane's address at {{ $labels.instance }} reports {{ $labels.code }}"
            description: The pod is not Ready, and its node may be unable to serve the address. `metallb doctor` shows the problem with its fix.

# Lets speakers write rules of nftables (Linux 5.12). They need that to keep open connections through metallb evacuate,
# and for the detours of node failover. It is a component for a kustomization of yours. Without kustomize:
#
#   kubectl patch daemonset speaker -n metallb-system --type=json --patch-file=manifests/net-admin/speaker.yaml
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: speaker.yaml
    target:
      group: apps
      version: v1
      kind: DaemonSet
      name: speaker

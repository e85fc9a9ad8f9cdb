# Written by tools/manifests.ts from manifests/.
controller:
  repository: localhost/metallb-ts/controller
speaker:
  repository: localhost/metallb-ts/speaker
frr:
  repository: quay.io/frrouting/frr
  tag: 10.5.3

# A Service with egress. The test makes its pods as network namespaces, so their objects are mirror pods.
apiVersion: v1
kind: Service
metadata: { name: mail, namespace: default, annotations: { metallb-ts/egress: "true" } }
spec:
  type: LoadBalancer
  ports: [{ port: 5060, protocol: UDP }]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: mail-1
  namespace: default
  labels: { kubernetes.io/service-name: mail }
addressType: IPv4
endpoints:
  - { addresses: [10.9.1.9], nodeName: node1 }
  - { addresses: [10.9.2.9], nodeName: node2 }
ports: [{ name: "", port: 5060, protocol: UDP }]
---
apiVersion: v1
kind: Pod
metadata: { name: mail-1, namespace: default, annotations: { kubernetes.io/config.mirror: test } }
spec: { nodeName: node1, containers: [{ name: mail, image: none }] }
---
apiVersion: v1
kind: Pod
metadata: { name: mail-2, namespace: default, annotations: { kubernetes.io/config.mirror: test } }
spec: { nodeName: node2, containers: [{ name: mail, image: none }] }

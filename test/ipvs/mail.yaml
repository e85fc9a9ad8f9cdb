# A Service with egress. The test makes its endpoints as network namespaces.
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

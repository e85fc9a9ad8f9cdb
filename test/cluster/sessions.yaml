# The Services whose sticky clients and UDP sessions are watched during stalls (faults.ts), with a pod on each node. Their
# names and addresses give them the owner of the Service of watched.yaml.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sessions
spec:
  selector:
    matchLabels: { app: sessions }
  template:
    metadata:
      labels: { app: sessions }
    spec:
      containers:
        - name: web
          image: registry.test/web:1
---
apiVersion: v1
kind: Service
metadata:
  name: sticky-9
spec:
  type: LoadBalancer
  loadBalancerIP: 192.168.1.119
  sessionAffinity: ClientIP
  selector:
    app: sessions
  ports:
    - { port: 80, targetPort: 3000 }
---
apiVersion: v1
kind: Service
metadata:
  name: sessions-35
spec:
  type: LoadBalancer
  loadBalancerIP: 192.168.1.145
  selector:
    app: sessions
  ports:
    - { port: 80, targetPort: 3000, protocol: UDP }

# The Service whose clients are watched during faults (faults.ts). All connections go to one server, on a node that no
# fault hits, so each one that breaks is the load balancer's doing.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: watched
spec:
  selector:
    matchLabels: { app: watched, role: server }
  template:
    metadata:
      labels: { app: watched, role: server }
    spec:
      nodeName: node2
      containers:
        - name: web
          image: registry.test/web:1
          ports:
            - { name: http, containerPort: 3000 }
---
# With the ConfigMap only nodes with an endpoint announce. These pods get no connection, as they have no port "http".
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: watched
spec:
  selector:
    matchLabels: { app: watched, role: idle }
  template:
    metadata:
      labels: { app: watched, role: idle }
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: idle
          image: registry.test/pause:1
---
apiVersion: v1
kind: Service
metadata:
  name: watched-15
spec:
  type: LoadBalancer
  loadBalancerIP: 192.168.1.113
  selector:
    app: watched
  ports:
    - { name: http, port: 80, targetPort: http }
    - { name: idle, port: 9, protocol: UDP }

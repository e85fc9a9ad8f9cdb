# The options of metallb-recommended.yaml: helm install ... --values values-recommended.yaml
controller:
  replicas: 2
speaker:
  layer2Responder: auto
  keepConnections: true
  nodeFailover: true
  answerPing: true
  refuseClosedPorts: true

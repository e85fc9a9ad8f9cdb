/** A web server on each node, behind four Services with both families. Kubernetes 1.25 has all their fields. */

/** The guide of the API server's address takes the last one of IPv4. */
export const lanRanges = ["192.168.1.240-192.168.1.249", "fd00:1::240-fd00:1::249"];

const labels = { app: "web" };

export const ports = ["TCP", "UDP"].map((protocol) => {
  return { name: protocol.toLowerCase(), protocol, port: 80, targetPort: 3000 };
});

export function webService(name: string, spec: object = {}, annotations: object = {}): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, annotations: { "metallb.io/address-pool": "lan", ...annotations } },
    spec: {
      type: "LoadBalancer",
      ipFamilyPolicy: "RequireDualStack",
      selector: labels,
      ports,
      ...spec,
    },
  });
}

const deployment = `apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }
  template:
    metadata: { labels: { app: web } }
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: web } } }
      containers:
        - name: web
          image: registry.test/web:1
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            # It goes on while kube-proxies and speakers learn that it is about to end.
            - { name: LINGER_MS, value: "15000" }
          readinessProbe: { tcpSocket: { port: 3000 }, periodSeconds: 2 }`;

const local = { externalTrafficPolicy: "Local" };

export const application = [
  deployment,
  webService("cluster"),
  webService("local", local),
  webService("balanced", local, { "metallb-ts/balance": "true" }),
  webService("dmz", {}, { "metallb.io/address-pool": "dmz" }),
].join("\n---\n");

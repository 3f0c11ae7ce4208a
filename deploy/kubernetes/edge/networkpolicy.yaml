# Clients reach the listeners; Prometheus, in the namespace monitoring, the admin address. Probes come from the node, which is
# always let in. Outwards the edge needs the DNS and EMQX: MQTT, WebSocket and the dashboard's port, which its check asks.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mqedge
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: mqedge}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: 8883}
        - {port: 8084}
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        - {port: 9901}
  egress:
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: emqx}
      ports:
        - {port: 1883}
        - {port: 8083}
        - {port: 18083}

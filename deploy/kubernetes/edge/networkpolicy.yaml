# Clients reach the listeners; Prometheus, in the namespace monitoring, the admin address. Probes come from the node, which is
# always let in. Outwards the edge needs the DNS, the API server, and EMQX's ports for MQTT, WebSocket and the health check.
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
    # The API server. Selectors cannot match it, and most network plugins see the port behind its Service, which
    # `kubectl -n default get endpointslice kubernetes` shows. Add its addresses as an ipBlock to narrow this rule.
    - ports:
        - {port: 443}
        - {port: 6443}
        - {port: 8443}

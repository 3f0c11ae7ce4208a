# EMQX believes any PROXY header, so only the edges reach its MQTT listeners; and the nodes each other, on all ports. The dashboard is
# reached by `kubectl port-forward`, which this does not hold up.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: emqx
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: emqx}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: mqedge}
      ports:
        - {port: 1883}
        - {port: 8083}
        - {port: 18083}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: emqx}

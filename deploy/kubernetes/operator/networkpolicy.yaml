# EMQX trusts every PROXY header, so only the edges may reach its listeners. The operator needs EMQX's API.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: emqx
spec:
  podSelector:
    matchLabels: {apps.emqx.io/instance: emqx}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: mqedge}}}]
      ports: [{port: 1883}, {port: 8083}, {port: 18083}]
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: emqx-operator-system}}}]
      ports: [{port: 18083}]
    - from: [{podSelector: {matchLabels: {apps.emqx.io/instance: emqx}}}]

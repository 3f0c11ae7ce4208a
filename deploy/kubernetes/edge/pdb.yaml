apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mqedge
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # edges that wait for EMQX must not block the drain of a node
  selector:
    matchLabels: {app.kubernetes.io/name: mqedge}

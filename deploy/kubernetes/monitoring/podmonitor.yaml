apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mqedge
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: mqedge}
  podMetricsEndpoints:
    - {port: admin, interval: 15s}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: mqedge-sidecar
spec:
  selector: {} # only sidecars have a port with this name
  podMetricsEndpoints:
    - {port: mqedge-admin, interval: 15s}

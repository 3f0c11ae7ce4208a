# Prometheus, in the namespace monitoring, reaches the sidecar's metrics.
- op: add
  path: /spec/ingress/-
  value:
    from:
      - namespaceSelector:
          matchLabels: {kubernetes.io/metadata.name: monitoring}
    ports:
      - {port: 9901}

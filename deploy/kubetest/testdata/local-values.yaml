# For local.yaml, in addition to values.yaml.
edge: {enabled: false}
sidecar:
  target: deployment
  workload: emqx-deployment
  hookServer: {container: emqx-exhook-server, port: 9001}

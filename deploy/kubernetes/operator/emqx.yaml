apiVersion: apps.emqx.io/v2beta1
kind: EMQX
metadata:
  name: emqx
spec:
  image: emqx/emqx:5.8.9
  config:
    data: |
      listeners.tcp.default {bind = "0.0.0.0:1883", proxy_protocol = true}
      listeners.ws.default {bind = "0.0.0.0:8083", proxy_protocol = true}
  # The sidecar's patches append to these lists, so they must exist.
  coreTemplate:
    spec: {replicas: 2, env: [], initContainers: [], extraVolumes: []}
  replicantTemplate:
    spec: {replicas: 3, env: [], initContainers: [], extraVolumes: []}

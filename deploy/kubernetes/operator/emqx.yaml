apiVersion: apps.emqx.io/v2 # for operator 2.2.19 or a later 2.2: v2beta1, which has the same fields
kind: EMQX
metadata:
  name: emqx
spec:
  image: emqx/emqx:5.10.0 # operator 2.3 needs 5.9 or later, where a cluster needs license.key
  config:
    data: |
      listeners.tcp.default {bind = "0.0.0.0:1883", proxy_protocol = true}
      listeners.ws.default {bind = "0.0.0.0:8083", proxy_protocol = true}
  # The sidecar's patches append to env, initContainers and extraVolumes, so these lists must exist.
  # containerd 2 allows 1,024 open files, and so about 1,000 clients, unless the container raises its own limit.
  coreTemplate:
    spec:
      replicas: 2
      args: [sh, -c, 'ulimit -n $(ulimit -Hn); exec /opt/emqx/bin/emqx foreground']
      env:
        - name: EMQX_DASHBOARD__DEFAULT_PASSWORD
          valueFrom: {secretKeyRef: {name: emqx-dashboard, key: EMQX_DASHBOARD__DEFAULT_PASSWORD}}
      initContainers: []
      extraVolumes: []
  replicantTemplate:
    spec:
      replicas: 3
      args: [sh, -c, 'ulimit -n $(ulimit -Hn); exec /opt/emqx/bin/emqx foreground']
      env:
        - name: EMQX_DASHBOARD__DEFAULT_PASSWORD
          valueFrom: {secretKeyRef: {name: emqx-dashboard, key: EMQX_DASHBOARD__DEFAULT_PASSWORD}}
      initContainers: []
      extraVolumes: []

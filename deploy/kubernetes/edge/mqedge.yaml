# The edge's configuration; kustomize makes the ConfigMap mqedge of it. Its name does not change with its content: a change is
# loaded by `mqedge reload` in the running pods, and no client is disconnected for it.

admin:
  bind: "[::]:9901"               # IPv4 and IPv6: probes come to the address of the pod
  token_file: /secrets/admin/token

# delay: until the load balancer in front sends nobody here any more. The readiness probe tolerates 25 s of 503, so that kube-proxy
# goes on to forward during these 20. terminationGracePeriodSeconds is delay + deadline + 11 s, and a little.
drain:
  delay: 20s
  over: 60s
  deadline: 75s

listeners:
  mqtts:
    bind: "[::]:8883"
    upstream: emqx
    tls: &tls
      certificates:
        - {cert_file: /secrets/tls/tls.crt, key_file: /secrets/tls/tls.key}
  wss:
    bind: "[::]:8084"
    protocol: mqtt_ws
    upstream: emqx-ws
    tls: *tls

# emqx-headless resolves to the address of every EMQX pod. A pod that is there but not ready is known by its check.
upstreams:
  emqx:
    send_proxy: v2
    dns: {name: "${EMQX_SERVICE:-emqx-headless}", port: 1883}
    health:
      active: {type: emqx}
  emqx-ws:
    send_proxy: v2
    dns: {name: "${EMQX_SERVICE:-emqx-headless}", port: 8083}
    health:
      active: {type: emqx}

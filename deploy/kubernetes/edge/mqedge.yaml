# The edge's configuration; kustomize makes the ConfigMap mqedge of it. Its name does not change with its content, so the running
# pods load a change, and no client is disconnected for it.

auto_reload: true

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

# The edge watches the pods of EMQX's Service, and drains one that terminates over drain.over. Where rbac.yaml cannot be applied,
# write `dns: {name: emqx-headless, port: 1883}` instead of kubernetes.
upstreams:
  emqx:
    send_proxy: v2
    kubernetes: {service: "${EMQX_SERVICE:-emqx-headless}", port: 1883}
    health:
      active: {type: emqx}
      delivery: &delivery {}        # avoids a node outside its cluster (for up to 30 nodes); ../README.md adds a login
  emqx-ws:
    send_proxy: v2
    kubernetes: {service: "${EMQX_SERVICE:-emqx-headless}", port: 8083}
    health:
      active: {type: emqx}
      delivery: *delivery

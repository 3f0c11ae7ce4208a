# The edge of the cluster. The ports are those of EMQX; 18083 is its dashboard.

admin:
  bind: 0.0.0.0:9901                # compose.yaml publishes it on the host's loopback
  token_file: /secrets/admin.token

listeners:
  mqtt:
    bind: 0.0.0.0:1883
    upstream: emqx
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls: &tls
      certificates:
        - {cert_file: /secrets/cert.pem, key_file: /secrets/key.pem}
  ws:
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx-ws
  wss:
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: emqx-ws
    tls: *tls
  dashboard:
    bind: 0.0.0.0:18083
    protocol: tcp
    upstream: dashboard

# emqx resolves to the nodes that run, so one that is added to compose.yaml is in use 10 s later. The check knows which of them
# are ready.
upstreams:
  emqx:
    send_proxy: v2
    dns: {name: emqx, port: 1883}
    health:
      active: {type: emqx}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes)
  emqx-ws:
    send_proxy: v2
    dns: {name: emqx, port: 8083}
    health:
      active: {type: emqx}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes)
  dashboard:
    balance: hash                   # one browser stays at one node
    hash_key: source_ip
    dns: {name: emqx, port: 18083}
    health:
      active: {type: http, path: /status}

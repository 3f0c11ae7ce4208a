# Generated from nginx.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  grpc: # nginx.conf:12
    bind: 0.0.0.0:9000
    protocol: grpc
    upstream: hooks

  mqtt: # streams/20-mqtt.conf:2
    bind: 0.0.0.0:1883
    upstream: emqx

  ws: # http/ws.conf:2
    bind: 0.0.0.0:8080
    protocol: mqtt_ws
    routes:
      - {path: /mqtt*, upstream: ws_8083}
      - {refuse: true}
    request_headers:
      Host: 10.0.0.1:8083
    idle_timeout: 60s # nginx's default, for clients without keepalive

upstreams:
  emqx: # streams/10-upstreams.conf:1
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.2:1883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  hooks: # nginx.conf:10
    balance: round_robin
    authority: hooks
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.21:9000}
      - {address: 10.0.0.22:9000}
    health:
      passive: {max_fails: 1}

  ws_8083: # http/ws.conf:4
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

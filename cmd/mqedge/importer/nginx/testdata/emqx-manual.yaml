# Generated from emqx-manual.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # emqx-manual.conf:30
    bind: 0.0.0.0:1883
    upstream: mqtt_servers
    idle_timeout: 1800s # for clients without keepalive

  mqtts: # emqx-manual.conf:39
    bind: 0.0.0.0:8883
    upstream: mqtt_servers
    tls: # emqx-manual.conf:42
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # emqx-manual.conf:46
      client_auth: require
      client_ca_file: DIR/certs/ca.pem
    idle_timeout: 1800s # for clients without keepalive

  ws: # emqx-manual.conf:10
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    routes:
      - {path: /mqtt*, upstream: mqtt_websocket_servers}
      - {refuse: true}
    request_headers:
      Host: mqtt_websocket_servers
    idle_timeout: 30s # for clients without keepalive

upstreams:
  mqtt_servers: # emqx-manual.conf:23
    send_proxy: v1
    connect_timeout: 10s
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx1-cluster.emqx.io:1883}
      - {address: emqx2-cluster.emqx.io:1883}
      - {address: emqx3-cluster.emqx.io:1883}
    health:
      passive: {max_fails: 2}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_websocket_servers: # emqx-manual.conf:5
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx1-cluster.emqx.io:8083}
      - {address: emqx2-cluster.emqx.io:8083}
    health:
      passive: {max_fails: 1}
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

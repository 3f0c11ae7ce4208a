# Generated from websocket.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's HTTP access log is not imported; "-" is stdout

listeners:
  http: # websocket.conf:59
    bind: 0.0.0.0:3000
    protocol: http
    routes:
      - {path: /chat*, upstream: http_3000}
      - {refuse: true}
    request_headers:
      Host: 10.0.0.9:3000
    websocket: {trust_forwarded: [10.0.0.0/8, 127.0.0.1/32]}

  ws: # websocket.conf:13
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    routes:
      - {path: /mqtt*, upstream: emqx_ws}
      - {refuse: true}
    request_headers:
      Host: emqx_ws
    idle_timeout: 3600s # for clients without keepalive
    deny: [198.51.100.0/24]
    mqtt: {retry: false} # a client that its broker refuses does not get another one
    websocket: {trust_forwarded: [10.0.0.0/8, 127.0.0.1/32], health_path: /health}

  ws_8085: # websocket.conf:45
    bind: 0.0.0.0:8085
    protocol: mqtt_ws
    routes:
      - {path: /mqtt*, upstream: emqx_ws_8085}
      - {refuse: true}
    request_headers:
      Host: emqx_ws
    idle_timeout: 60s # nginx's default, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  ws_8086: # websocket.conf:50
    bind: 0.0.0.0:8086
    protocol: mqtt_ws
    routes:
      - {path: /mqtt*, upstream: emqx_ws_8085}
      - {refuse: true}
    request_headers:
      Host: emqx_ws
    proxy_protocol:
      trust: [10.0.0.0/8, 127.0.0.1/32]
      timeout: 30s # nginx's default
    idle_timeout: 60s # nginx's default, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  wss: # websocket.conf:29
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    routes:
      - {exact_path: /, upstream: emqx, strip_path: true, add_path: /mqtt}
      - {refuse: true}
    request_headers:
      Host: emqx.example.com:8084
    tls: # websocket.conf:30
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # websocket.conf:28
    idle_timeout: 60s # nginx's default, for clients without keepalive

upstreams:
  emqx: # websocket.conf:38
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
    tries: 1
    endpoints:
      - {address: emqx.example.com:8084}
    health:
      passive: {max_fails: 1}

  emqx_ws: # websocket.conf:7
    balance: hash
    hash_key: source_net
    hash_strict: true
    tries: 2
    endpoints:
      - {address: 10.0.0.1:8083}
      - {address: 10.0.0.2:8083}
    health:
      passive: {max_fails: 1}
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx_ws_8085: # websocket.conf:7
    balance: hash
    hash_key: source_net
    hash_strict: true
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
      - {address: 10.0.0.2:8083}
    health:
      passive: {max_fails: 1}
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  http_3000: # websocket.conf:60
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.9:3000}
    health:
      passive: {max_fails: 1}

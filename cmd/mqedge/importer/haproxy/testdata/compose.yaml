# Generated from compose.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

listeners:
  http: # compose.cfg:42
    bind: 0.0.0.0:18083
    protocol: http
    upstream: emqx_dashboard_backend
    max_connections: 102400
    max_connections_queue: 4096

  mqtt: # compose.cfg:26
    bind: 0.0.0.0:1883
    upstream: emqx_backend
    max_connections: 102400
    max_connections_queue: 4096

  mqtts: # compose.cfg:34
    bind: 0.0.0.0:8883
    upstream: emqx_ssl_backend
    tls: # compose.cfg:34
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: &cipher_suites # compose.cfg:10
        - TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
        - TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
        - TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
        - TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
      client_auth: require
      client_ca_file: DIR/certs/ca.pem
    max_connections: 102400
    max_connections_queue: 4096

  ws: # compose.cfg:30
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws_backend
    max_connections: 102400
    max_connections_queue: 4096

  wss: # compose.cfg:38
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: emqx_wss_backend
    tls: # compose.cfg:38
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: *cipher_suites # compose.cfg:10
    max_connections: 102400
    max_connections_queue: 4096

upstreams:
  emqx_backend: # compose.cfg:45
    balance: round_robin
    connect_timeout: 30s # compose.cfg:19
    endpoints:
      - {address: node1.emqx.io:1883, name: emqx-1}
      - {address: node2.emqx.io:1883, name: emqx-2}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx_dashboard_backend: # compose.cfg:65
    balance: hash
    hash_key: source_ip
    hash_strict: true
    connect_timeout: 30s # compose.cfg:19
    response_timeout: 600s # compose.cfg:21
    endpoints:
      - {address: node1.emqx.io:18083, name: emqx-1}
      - {address: node2.emqx.io:18083, name: emqx-2}

  emqx_ssl_backend: # compose.cfg:55
    balance: round_robin
    send_proxy: v2
    connect_timeout: 30s # compose.cfg:19
    endpoints:
      - {address: node1.emqx.io:1883, name: emqx-1}
      - {address: node2.emqx.io:1883, name: emqx-2}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx_ws_backend: # compose.cfg:50
    balance: round_robin
    connect_timeout: 30s # compose.cfg:19
    endpoints:
      - {address: node1.emqx.io:8083, name: emqx-1}
      - {address: node2.emqx.io:8083, name: emqx-2}
    #health:
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx_wss_backend: # compose.cfg:60
    balance: round_robin
    send_proxy: v2
    connect_timeout: 30s # compose.cfg:19
    endpoints:
      - {address: node1.emqx.io:8083, name: emqx-1}
      - {address: node2.emqx.io:8083, name: emqx-2}
    #health:
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

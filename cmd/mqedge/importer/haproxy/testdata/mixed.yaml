# Generated from mixed.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  https: # mixed.cfg:18
    bind: 0.0.0.0:443
    protocol: auto
    routes:
      - {path: /api*, upstream: api}
      - {protocol: mqtt_ws, exact_path: /mqtt, upstream: emqx_ws}
      - {exact_path: /mqtt, refuse: true}
      - {protocol: http, upstream: www}
    tls: # mixed.cfg:18
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # mixed.cfg:18
      session_tickets: false
    idle_timeout: 3600s # mixed.cfg:12, for clients without keepalive
    max_connections: 1024000
    max_connections_queue: 4096

  mqtt: # mixed.cfg:49
    bind: 0.0.0.0:1883
    upstream: emqx4
    idle_timeout: 3600s # mixed.cfg:12, for clients without keepalive
    max_connections: 1024000
    max_connections_queue: 4096
    mqtt: {connect_timeout: 5s}

  mqtts: # mixed.cfg:37
    bind: 0.0.0.0:8883
    upstream: emqx
    tls: # mixed.cfg:37
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # mixed.cfg:37
      curves: [x25519, secp256r1]
      session_tickets: false
    proxy_protocol: {trust: [10.9.0.0/16]}
    idle_timeout: 3600s # mixed.cfg:12, for clients without keepalive
    deny: [10.8.0.0/16]
    max_connections: 1024000
    max_connections_queue: 4096

upstreams:
  api: # mixed.cfg:27
    balance: round_robin
    connect_timeout: 5s # mixed.cfg:11
    response_timeout: 3600s # mixed.cfg:13
    endpoints:
      - {address: 10.0.0.42:8000, name: a1}

  emqx: # mixed.cfg:44
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
      server_name: one.example.com
    connect_timeout: 5s # mixed.cfg:11
    endpoints:
      - {address: 10.0.0.1:8883, name: n1}
      - {address: 10.0.0.2:8883, name: n2}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx4: # mixed.cfg:55
    balance: round_robin
    connect_timeout: 5s # mixed.cfg:11
    endpoints:
      - {address: 10.0.0.3:1883, name: n1, max_connections: 200000}
    health:
      active: {type: emqx, interval: 2s, port: 8081}

  emqx_ws: # mixed.cfg:31
    balance: round_robin
    connect_timeout: 5s # mixed.cfg:11
    endpoints:
      - {address: 10.0.0.1:8083, name: n1}
      - {address: 10.0.0.2:8083, name: n2}
    health:
      active: {type: tcp, interval: 2s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  www: # mixed.cfg:23
    balance: round_robin
    connect_timeout: 5s # mixed.cfg:11
    response_timeout: 3600s # mixed.cfg:13
    endpoints:
      - {address: 10.0.0.41:80, name: w1}

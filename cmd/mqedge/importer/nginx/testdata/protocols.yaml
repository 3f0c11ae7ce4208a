# Generated from protocols.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # protocols.conf:12
    bind: 0.0.0.0:1883
    upstream: nodes

  mqtt_2006: # protocols.conf:27
    bind: 0.0.0.0:2006
    upstream: mqtt_8883

  mqtts: # protocols.conf:13
    bind: 0.0.0.0:8883
    upstream: nodes
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:13

  tcp_18083: # protocols.conf:28
    bind: 0.0.0.0:18083
    protocol: tcp
    upstream: emqx1

  tcp_2001: # protocols.conf:17
    bind: 0.0.0.0:2001
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: emqx_nodes

  tcp_2002: # protocols.conf:18
    bind: 0.0.0.0:2002
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: aws

  tcp_2003: # protocols.conf:19
    bind: 0.0.0.0:2003
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: both

  tcp_2004: # protocols.conf:20
    bind: 0.0.0.0:2004
    protocol: tcp
    upstream: tcp_5432

  tcp_2005: # protocols.conf:25
    bind: 0.0.0.0:2005
    protocol: tcp # TLS is passed through unchanged
    upstream: emqx_nodes

  tcp_28883: # protocols.conf:24
    bind: 0.0.0.0:28883
    protocol: tcp # TLS is passed through unchanged
    upstream: aws

  tcp_8885: # protocols.conf:23
    bind: 0.0.0.0:8885
    protocol: tcp # TLS is passed through unchanged
    upstream: tcp_8883

  tls_443: # protocols.conf:16
    bind: 0.0.0.0:443
    protocol: tcp # if this is MQTT over WebSocket, write mqtt_ws to enable the MQTT features; if a tunnel, CDN or HTTP load balancer in front appends to X-Forwarded-For, also list it in websocket.trust_forwarded, or EMQX sees all its clients at one address
    upstream: emqx_ws
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:16

  tls_8443: # protocols.conf:21
    bind: 0.0.0.0:8443
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: emqx_nodes
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:21

  ws: # protocols.conf:14
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws

  wss: # protocols.conf:15
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: wss_8083
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:15

upstreams:
  aws: # protocols.conf:8
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31003}
    health:
      passive: {max_fails: 1}

  both: # protocols.conf:9
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

  emqx1: # protocols.conf:28
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx1:18083}
    health:
      passive: {max_fails: 1}

  emqx_nodes: # protocols.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31001}
    health:
      passive: {max_fails: 1}

  emqx_ws: # protocols.conf:7
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31002}
    health:
      passive: {max_fails: 1}

  mqtt_8883: # protocols.conf:27
    balance: round_robin
    tls: {}
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  nodes: # protocols.conf:10
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 127.0.0.1:11883}
      - {address: 127.0.0.1:21883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  tcp_5432: # protocols.conf:20
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:5432}
    health:
      passive: {max_fails: 1}

  tcp_8883: # protocols.conf:23
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  wss_8083: # protocols.conf:15
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

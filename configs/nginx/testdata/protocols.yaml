# Generated from protocols.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # protocols.conf:12
    bind: 0.0.0.0:1883
    upstream: nodes
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_2006: # protocols.conf:27
    bind: 0.0.0.0:2006
    upstream: mqtt_8883
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtts: # protocols.conf:13
    bind: 0.0.0.0:8883
    upstream: nodes
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:13
    handshake_timeout: 60s # nginx's default
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_18083: # protocols.conf:28
    bind: 0.0.0.0:18083
    protocol: tcp
    upstream: emqx1
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_2001: # protocols.conf:17
    bind: 0.0.0.0:2001
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: emqx_nodes
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_2002: # protocols.conf:18
    bind: 0.0.0.0:2002
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: aws
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_2003: # protocols.conf:19
    bind: 0.0.0.0:2003
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: both
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_2004: # protocols.conf:20
    bind: 0.0.0.0:2004
    protocol: tcp
    upstream: tcp_5432
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_2005: # protocols.conf:25
    bind: 0.0.0.0:2005
    protocol: tcp # TLS is passed through unchanged
    upstream: emqx_nodes
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_28883: # protocols.conf:24
    bind: 0.0.0.0:28883
    protocol: tcp # TLS is passed through unchanged
    upstream: aws
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tcp_8885: # protocols.conf:23
    bind: 0.0.0.0:8885
    protocol: tcp # TLS is passed through unchanged
    upstream: tcp_8883
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tls_443: # protocols.conf:16
    bind: 0.0.0.0:443
    protocol: tcp # if this is MQTT over WebSocket, write mqtt_ws to enable the MQTT features
    upstream: emqx_ws
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:16
    handshake_timeout: 60s # nginx's default
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  tls_8443: # protocols.conf:21
    bind: 0.0.0.0:8443
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: emqx_nodes
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:21
    handshake_timeout: 60s # nginx's default
    idle_timeout: 600s # nginx's default
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  ws: # protocols.conf:14
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  wss: # protocols.conf:15
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: wss_8083
    tls: # protocols.conf:3
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # protocols.conf:15
    handshake_timeout: 60s # nginx's default
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

upstreams:
  aws: # protocols.conf:8
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31003}
    health:
      passive: {max_fails: 1}

  both: # protocols.conf:9
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

  emqx1: # protocols.conf:28
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx1:18083}
    health:
      passive: {max_fails: 1}

  emqx_nodes: # protocols.conf:6
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31001}
    health:
      passive: {max_fails: 1}

  emqx_ws: # protocols.conf:7
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:31002}
    health:
      passive: {max_fails: 1}

  mqtt_8883: # protocols.conf:27
    balance: round_robin
    tls: {}
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  nodes: # protocols.conf:10
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 127.0.0.1:11883}
      - {address: 127.0.0.1:21883}
    health:
      passive: {max_fails: 1}

  tcp_5432: # protocols.conf:20
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:5432}
    health:
      passive: {max_fails: 1}

  tcp_8883: # protocols.conf:23
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  wss_8083: # protocols.conf:15
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

# Generated from listens.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # listens.cfg:33
    bind: 0.0.0.0:1893
    upstream: behind-balancer
    proxy_protocol:
      trust: [0.0.0.0/0, '::/0'] # dangerous: list only your load balancers
    idle_timeout: 60s # listens.cfg:8, for clients without keepalive
    max_connections: 1000
    max_connections_queue: 1000

  mqtt_1894: # listens.cfg:38
    bind: 0.0.0.0:1894
    upstream: trusted
    proxy_protocol: {trust: [10.0.0.0/8, 192.0.2.7/32]}
    idle_timeout: 3600s # listens.cfg:40, for clients without keepalive

  mqtts: # listens.cfg:22
    bind: 0.0.0.0:8883
    upstream: mutual
    tls: # listens.cfg:22
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
        - {cert_file: DIR/certs/ecdsa.pem, key_file: DIR/certs/ecdsa.pem.key}
      min_version: "1.1"
      cipher_suites: [default, legacy] # listens.cfg:22
      client_auth: require
      client_ca_file: DIR/certs/ca.pem
      client_crl_file: DIR/certs/crl.pem
      alpn: [mqtt, x-amzn-mqtt-ca, any]
      session_tickets: false
    idle_timeout: 60s # listens.cfg:8, for clients without keepalive
    tcp: {keepalive: 7200s}
    mqtt: {connect_timeout: 3s}

  mqtts_8885: # listens.cfg:23
    bind: 0.0.0.0:8885
    upstream: mutual
    tls: # listens.cfg:23
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      max_version: "1.2"
      cipher_suites: [default, legacy] # listens.cfg:23
      client_auth: request
      client_ca_file: DIR/certs/ca.pem
      session_tickets: false
    idle_timeout: 60s # listens.cfg:8, for clients without keepalive
    tcp: {keepalive: 7200s, user_timeout: 30s}
    mqtt: {connect_timeout: 3s}

  mqtts_8886: # listens.cfg:24
    bind: 0.0.0.0:8886
    upstream: mutual
    tls: # listens.cfg:24
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
        - {cert_file: DIR/certs/ecdsa.pem, key_file: DIR/certs/ecdsa.pem.key}
      min_version: "1.3"
      session_tickets: false
    idle_timeout: 60s # listens.cfg:8, for clients without keepalive
    tcp: {keepalive: 7200s}
    mqtt: {connect_timeout: 3s}

  mqtts_8887: # listens.cfg:25
    bind: 0.0.0.0:8887
    upstream: mutual
    tls: # listens.cfg:25
      certificates:
        - {cert_file: DIR/certs/folder/a.pem, key_file: DIR/certs/folder/a.pem}
        - {cert_file: DIR/certs/folder/b.pem, key_file: DIR/certs/folder/b.pem.key}
      min_version: "1.1"
      cipher_suites: [default, legacy] # listens.cfg:25
      session_tickets: false
    idle_timeout: 60s # listens.cfg:8, for clients without keepalive
    tcp: {keepalive: 7200s}
    mqtt: {connect_timeout: 3s}

  tcp_11883: # listens.cfg:13
    bind: [0.0.0.0:11883, 0.0.0.0:11884, 0.0.0.0:11885]
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: ranges
    idle_timeout: 60s # listens.cfg:8
    max_connections: 500
    max_connections_queue: 500

  tcp_2883: # listens.cfg:12
    bind: ['[::]:2883', '[::]:3883', 10.0.0.1:1883, 10.0.0.2:1883]
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: ranges
    idle_timeout: 60s # listens.cfg:8

  tcp_8443: # listens.cfg:44
    bind: 0.0.0.0:8443
    protocol: tcp # TLS is passed through unchanged
    upstream: passed
    routes:
      - {sni: other.example.com, upstream: other}
    idle_timeout: 60s # listens.cfg:8

upstreams:
  behind-balancer: # listens.cfg:32
    balance: round_robin
    send_proxy: v1
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.1:1883, name: emqx}

  mutual: # listens.cfg:21
    balance: round_robin
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.1:1883, name: emqx}

  other: # listens.cfg:49
    balance: round_robin
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.9:8883, name: other}

  passed: # listens.cfg:43
    balance: round_robin
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.1:8883, name: emqx}

  ranges: # listens.cfg:11
    balance: round_robin
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.1:1884, name: emqx}

  trusted: # listens.cfg:37
    balance: round_robin
    send_proxy: v2
    connect_timeout: 5s # listens.cfg:9
    endpoints:
      - {address: 10.0.0.1:1883, name: emqx}

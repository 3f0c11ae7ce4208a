# Generated from routes.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # routes.conf:32
    bind: 0.0.0.0:1886
    upstream: tenant_a
    routes:
      - {source: 10.1.0.0/16, upstream: tenant_a}
      - {source: [10.0.0.0/8, 192.0.2.7/32], upstream: plain}

  mqtt_1888: # routes.conf:34
    bind: 0.0.0.0:1888
    routes:
      - {client_id: gw-*, upstream: plain}

  tcp_1883: # routes.conf:30
    bind: 0.0.0.0:1883
    protocol: tcp # TLS is passed through unchanged
    upstream: tenant_a

  tcp_1885: # routes.conf:30
    bind: 0.0.0.0:1885
    protocol: tcp # TLS is passed through unchanged
    upstream: web

  tcp_1887: # routes.conf:33
    bind: 0.0.0.0:1887
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: tenant_a
    routes:
      - {share: 5%, upstream: plain}
      - {share: 0.5%, upstream: web}

  tcp_443: # routes.conf:29
    bind: '[::]:443'
    protocol: tcp # TLS is passed through unchanged
    upstream: web
    routes:
      - {sni: [old.b.example.com, a.example.com, '*.a.example.com'], upstream: tenant_a}
      - {sni: '*.b.example.com', upstream: b.example.com}
      - {sni: nowhere.example.com, refuse: true}
      - {sni: mail.*, upstream: tenant_a}
      - {sni: www.*, upstream: web}
      - {sni: gw-*.example.com, upstream: tenant_a}

  tcp_8884: # routes.conf:35
    bind: 0.0.0.0:8884
    protocol: tcp # TLS is passed through unchanged
    upstream: plain
    routes:
      - {sni: a.example.com, share: 5%, upstream: plain}
      - {sni: a.example.com, share: 0.5%, upstream: web}
      - {sni: a.example.com, upstream: tenant_a}

  tcp_8887: # routes.conf:38
    bind: 0.0.0.0:8887
    protocol: tcp # TLS is passed through unchanged
    upstream: web

  tls_8883: # routes.conf:31
    bind: 0.0.0.0:8883
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: plain
    routes:
      - {sni: mqtt.example.com, upstream: tenant_a}
      - {sni: '*', upstream: web}
    tls: # routes.conf:31
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # routes.conf:31

upstreams:
  b.example.com: # routes.conf:8
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.2.1:8883}
    health:
      passive: {max_fails: 1}

  plain: # routes.conf:27
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.4.1:1883}
    health:
      passive: {max_fails: 1}

  tenant_a: # routes.conf:25
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.1.1:8883}
      - {address: 10.0.1.2:8883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  web: # routes.conf:26
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.3.1:443}
    health:
      passive: {max_fails: 1}

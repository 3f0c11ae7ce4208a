# Generated from routes.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # routes.cfg:22
    bind: 0.0.0.0:1883
    upstream: plain
    idle_timeout: 60s # routes.cfg:5, for clients without keepalive

  mqtt_1884: # routes.cfg:22
    bind: 0.0.0.0:1884
    upstream: brokers
    idle_timeout: 60s # routes.cfg:5, for clients without keepalive

  mqtt_1886: # routes.cfg:33
    bind: 0.0.0.0:1886
    upstream: plain
    routes:
      - {client_id: gw-*, upstream: spare}
    idle_timeout: 60s # routes.cfg:5, for clients without keepalive
    mqtt: {connect_timeout: 5s}

  mqtts: # routes.cfg:27
    bind: 0.0.0.0:8883
    upstream: spare
    routes:
      - {sni: mqtt.example.com, upstream: plain}
      - {source: 10.1.0.0/16, upstream: plain}
      - {source: 10.0.0.0/8, upstream: plain}
    tls: # routes.cfg:27
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # routes.cfg:27
    idle_timeout: 60s # routes.cfg:5, for clients without keepalive

  tcp_443: # routes.cfg:9
    bind: 0.0.0.0:443
    protocol: tcp # TLS is passed through unchanged
    upstream: web
    routes:
      - {sni: mqtt.example.com, upstream: brokers}
      - {source: [10.0.0.0/8, 192.0.2.7/32], sni: [a.example.com, '*.a.example.com'], upstream: tenant}
      - {sni: gw-*.example.com, upstream: tenant}
      - {sni_file: DIR/names.list, upstream: tenant}
    idle_timeout: 60s # routes.cfg:5

  tcp_8443: # routes.cfg:41
    bind: 0.0.0.0:8443
    protocol: tcp # TLS is passed through unchanged
    routes:
      - {sni: [old.example.com, c.example.com], upstream: brokers}
      - {sni: b.example.com, upstream: tenant}
      - {sni: d.example.com, refuse: true}
      - {sni: '*', upstream: web}
      - {refuse: true}
    idle_timeout: 60s # routes.cfg:5

  tcp_8444: # routes.cfg:46
    bind: 0.0.0.0:8444
    protocol: tcp # TLS is passed through unchanged
    upstream: web
    idle_timeout: 60s # routes.cfg:5

upstreams:
  brokers: # routes.cfg:54
    balance: round_robin
    connect_timeout: 5s # routes.cfg:4
    endpoints:
      - {address: 10.0.0.1:8883, name: a}

  plain: # routes.cfg:60
    balance: round_robin
    connect_timeout: 5s # routes.cfg:4
    endpoints:
      - {address: 10.0.3.1:1883, name: a}

  spare: # routes.cfg:62
    balance: round_robin
    connect_timeout: 5s # routes.cfg:4
    endpoints:
      - {address: 10.0.4.1:1883, name: a}

  tenant: # routes.cfg:56
    balance: round_robin
    connect_timeout: 5s # routes.cfg:4
    endpoints:
      - {address: 10.0.1.1:8883, name: a}

  web: # routes.cfg:58
    balance: round_robin
    connect_timeout: 5s # routes.cfg:4
    endpoints:
      - {address: 10.0.2.1:443, name: a}

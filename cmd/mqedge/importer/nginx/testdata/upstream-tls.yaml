# Generated from upstream-tls.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # upstream-tls.conf:6
    bind: 0.0.0.0:1883
    upstream: secure

  mqtt_1884: # upstream-tls.conf:8
    bind: 0.0.0.0:1884
    upstream: secure_1884

  mqtt_1885: # upstream-tls.conf:10
    bind: 0.0.0.0:1885
    upstream: emqx1

  mqtt_1886: # upstream-tls.conf:11
    bind: 0.0.0.0:1886
    upstream: secure_1886

  mqtt_1887: # upstream-tls.conf:7
    bind: 0.0.0.0:1887
    upstream: secure

upstreams:
  emqx1: # upstream-tls.conf:10
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx1.example.com:8883}
    health:
      passive: {max_fails: 1}

  secure: # upstream-tls.conf:3
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
      server_name: secure
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  secure_1884: # upstream-tls.conf:3
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
      cert_file: DIR/certs/cert.pem
      key_file: DIR/certs/key.pem
      server_name: emqx.example.com
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  secure_1886: # upstream-tls.conf:3
    balance: round_robin
    tls:
      ca_file: DIR/certs/ca.pem
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

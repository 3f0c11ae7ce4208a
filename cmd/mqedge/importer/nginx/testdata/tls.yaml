# Generated from tls.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # tls.conf:45
    bind: 0.0.0.0:1883
    upstream: mqtt

  mqtts: # tls.conf:9
    bind: 0.0.0.0:8883
    upstream: mqtt
    tls: # tls.conf:10
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
        - {cert_file: DIR/certs/ecdsa.pem, key_file: DIR/certs/ecdsa.key}
      cipher_suites: [default, legacy] # tls.conf:8
      client_auth: require
      client_ca_file: DIR/certs/ca.pem
      client_crl_file: DIR/certs/crl.pem
      alpn: [mqtt]
    handshake_timeout: 20s

  mqtts_8884: # tls.conf:24
    bind: 0.0.0.0:8884
    upstream: mqtt
    tls: # tls.conf:25
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # tls.conf:23
      curves: [x25519, secp256r1]
      client_auth: request
      client_ca_file: DIR/certs/ca.pem

  mqtts_8885: # tls.conf:35
    bind: 0.0.0.0:8885
    upstream: mqtt
    tls: # tls.conf:36
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      min_version: "1.0"
      max_version: "1.2"
      cipher_suites: [default, legacy] # tls.conf:34

upstreams:
  mqtt: # tls.conf:5
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

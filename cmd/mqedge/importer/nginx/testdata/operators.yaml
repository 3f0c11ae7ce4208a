# Generated from operators.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  http: # operators.conf:17
    bind: 0.0.0.0:80
    protocol: http
    routes:
      - {host: mqtt.example.com, redirect: https}
      - {source: 10.0.0.0/8, host: inside.example.com, upstream: http_8080}
      - {refuse: true}
    request_headers:
      Host: 10.0.0.3:8080

  https: # operators.conf:30
    bind: 127.0.0.1:8443
    protocol: http
    upstream: https_18083
    routes:
      - {exact_path: /favicon.ico, refuse: true}
      - {path: [/*/.*, /.*], refuse: true}
      - {source: 10.0.0.0/8, path: /api/*, upstream: https_18083}
      - {path: /api/*, refuse: true}
      - {source: 10.0.0.0/8, path: /api, upstream: https_18083, strip_path: true, add_path: /api/}
      - {path: /api, refuse: true}
    request_headers:
      Host: 10.0.0.1:18083
    tls: # operators.conf:34
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: # operators.conf:36
        - TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
        - TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
        - TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
        - TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
        - TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256
        - TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256
    proxy_protocol:
      trust: [127.0.0.1/32]
      timeout: 30s # nginx's default

  mqtt: # operators.conf:8
    bind: '[::]:1883'
    upstream: public
    routes:
      - {source: 10.0.0.0/8, upstream: internal}
    tcp: {keepalive: 7200s}

  tcp_443: # operators.conf:9
    bind: 0.0.0.0:443
    protocol: tcp # TLS is passed through unchanged
    upstream: web

upstreams:
  http_8080: # operators.conf:27
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.3:8080}
    health:
      passive: {max_fails: 1}

  https_18083: # operators.conf:39
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:18083}
    health:
      passive: {max_fails: 1}

  internal: # operators.conf:5
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

  public: # operators.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.2:1883}
    health:
      passive: {max_fails: 1}

  web: # operators.conf:7
    balance: round_robin
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 127.0.0.1:8443}
    health:
      passive: {max_fails: 1}

# Generated from sites.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's HTTP access log is not imported; "-" is stdout

listeners:
  http: # sites.conf:80
    bind: 0.0.0.0:8000
    protocol: http
    routes:
      - {host: example.org, redirect: https}
      - {refuse: true}

  http_80: # sites.conf:94
    bind: 0.0.0.0:80
    protocol: http
    routes:
      - {host: b.example.com, upstream: http_80}
      - {redirect: https}
    request_headers:
      Host: 10.0.0.8

  http_8085: # sites.conf:98
    bind: 0.0.0.0:8085
    protocol: auto
    routes:
      - {protocol: mqtt_ws, path: /mqtt*, upstream: emqx}
      - {protocol: http, upstream: emqx_8085}
    request_headers:
      Host: emqx
    idle_timeout: 60s # nginx's default, for clients without keepalive

  https: # sites.conf:28
    bind: '[::]:443'
    protocol: auto
    routes:
      - {protocol: mqtt_ws, source: '::/0', path: /ws, upstream: emqx, strip_path: true, add_path: /mqtt, request_headers: {Host: emqx}}
      - {source: '::/0', path: /ws, refuse: true}
      - {source: '::/0', path: /ws*, refuse: true}
      - {protocol: http, source: '::/0', upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
      - {protocol: mqtt_ws, source: '::/0', refuse: true}
      - {source: '::/0', refuse: true}
      - {protocol: mqtt_ws, host: dash.example.com, path: /ws, upstream: emqx, strip_path: true, add_path: /mqtt, request_headers: {Host: emqx}}
      - {host: dash.example.com, path: /ws, refuse: true}
      - {host: dash.example.com, path: /ws*, refuse: true}
      - {host: dash.example.com, upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
      - {protocol: mqtt_ws, host: mqtt.example.com, path: /mqtt*, upstream: emqx, request_headers: {Host: emqx}}
      - {host: mqtt.example.com, refuse: true}
      - {source: 10.0.0.0/8, host: api.example.com, upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
      - {host: api.example.com, refuse: true}
      - {client_cn: '*', host: admin.example.com, upstream: https_80, request_headers: {Host: 10.0.0.7}}
      - {host: admin.example.com, refuse: true}
      - {host: files.example.com, refuse: true}
      - {host: '*.example.com', upstream: https_3000, request_headers: {Host: 10.0.0.5:3000}}
      - {protocol: mqtt_ws, host: [mqtt.example.net, '*.mqtt.example.net'], path: /mqtt*, upstream: emqx, request_headers: {Host: emqx}}
      - {host: [mqtt.example.net, '*.mqtt.example.net'], refuse: true}
      - {host: shop*.example.com, upstream: https_80_443, request_headers: {Host: 10.0.0.6}}
      - {protocol: mqtt_ws, path: /ws, upstream: emqx, strip_path: true, add_path: /mqtt, request_headers: {Host: emqx}}
      - {path: /ws, refuse: true}
      - {path: /ws*, refuse: true}
      - {protocol: http, upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
    tls: # sites.conf:31
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
        - {cert_file: DIR/certs/ecdsa.pem, key_file: DIR/certs/ecdsa.key}
      cipher_suites: [default, legacy] # sites.conf:27
      client_auth: request
      client_ca_file: DIR/certs/ca.pem
    idle_timeout: 60s # nginx's default, for clients without keepalive
    websocket: {health_path: /health}

  https_8443: # sites.conf:64
    bind: 0.0.0.0:8443
    protocol: auto
    routes:
      - {host: c.example.com, refuse: true}
      - {protocol: mqtt_ws, exact_path: /mqtt, upstream: emqx, request_headers: {Host: emqx}}
      - {exact_path: /mqtt, refuse: true}
      - {protocol: http, upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
    tls: # sites.conf:66
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # sites.conf:63
    idle_timeout: 60s # nginx's default, for clients without keepalive

  ws: # sites.conf:85
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    routes:
      - {host: b.example.com, path: /mqtt*, upstream: ws_8083, request_headers: {Host: 10.0.1.1:8083}}
      - {host: b.example.com, refuse: true}
      - {path: /mqtt*, upstream: emqx, request_headers: {Host: emqx}}
      - {refuse: true}
    idle_timeout: 60s # nginx's default, for clients without keepalive

upstreams:
  emqx: # sites.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
      - {address: 10.0.0.2:8083}
    health:
      passive: {max_fails: 1}
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  emqx_8085: # sites.conf:6
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
      - {address: 10.0.0.2:8083}
    health:
      passive: {max_fails: 1}

  http_80: # sites.conf:95
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.8:80}
    health:
      passive: {max_fails: 1}

  https_18083: # sites.conf:32
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:18083}
    health:
      passive: {max_fails: 1}

  https_3000: # sites.conf:11
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.5:3000}
    health:
      passive: {max_fails: 1}

  https_80: # sites.conf:55
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.7:80}
    health:
      passive: {max_fails: 1}

  https_80_443: # sites.conf:47
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.6:80}
    health:
      passive: {max_fails: 1}

  ws_8083: # sites.conf:92
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.1.1:8083}
    health:
      passive: {max_fails: 1}

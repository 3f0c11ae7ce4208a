# Generated from web.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's HTTP access log is not imported; "-" is stdout

listeners:
  http: # web.conf:9
    bind: 0.0.0.0:80
    protocol: http
    redirect: https

  http_8080: # web.conf:33
    bind: 0.0.0.0:8080
    protocol: http
    redirect: https
    redirect_port: 8443

  http_8086: # web.conf:36
    bind: 0.0.0.0:8086
    protocol: http
    routes:
      - {path: /dashboard, upstream: dashboard_8086, strip_path: true}
      - {refuse: true}
    request_headers:
      Host: dashboard

  http_8088: # web.conf:39
    bind: 0.0.0.0:8088
    protocol: http
    upstream: dashboard_8086
    request_headers:
      Host: dashboard
    allow: [10.0.0.0/8]

  http_8089: # web.conf:38
    bind: 0.0.0.0:8089
    protocol: http
    routes:
      - {exact_path: /, upstream: dashboard_8086, request_headers: {Host: dashboard}}
      - {upstream: emqx_ws_8089, request_headers: {Host: emqx_ws}}

  https: # web.conf:15
    bind: 0.0.0.0:443
    protocol: auto
    routes:
      - {host: other.example.com, upstream: https_80, request_headers: {Host: 10.0.0.9}}
      - {source: 10.0.0.0/8, exact_path: /api/v5/status, upstream: https_18083, request_headers: {Host: 10.0.0.1:18083}}
      - {protocol: mqtt_ws, source: 10.0.0.0/8, path: /mqtt*, upstream: emqx_ws, request_headers: {Host: emqx_ws}}
      - {path: /mqtt*, refuse: true}
      - {protocol: http, source: 10.0.0.0/8, upstream: dashboard, request_headers: {Host: $host}}
      - {refuse: true}
    tls: # web.conf:17
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # web.conf:14
    idle_timeout: 60s # nginx's default, for clients without keepalive

upstreams:
  dashboard: # web.conf:6
    balance: round_robin
    response_timeout: 300s
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:18083}
      - {address: 10.0.0.2:18083}
    health:
      passive: {max_fails: 1}

  dashboard_8086: # web.conf:6
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:18083}
      - {address: 10.0.0.2:18083}
    health:
      passive: {max_fails: 1}

  emqx_ws: # web.conf:7
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

  emqx_ws_8089: # web.conf:7
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8083}
    health:
      passive: {max_fails: 1}

  https_18083: # web.conf:29
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:18083}
    health:
      passive: {max_fails: 1}

  https_80: # web.conf:32
    balance: round_robin
    response_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.9:80}
    health:
      passive: {max_fails: 1}

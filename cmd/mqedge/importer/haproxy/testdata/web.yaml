# Generated from web.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  http: # web.cfg:9
    bind: 0.0.0.0:80
    protocol: http
    redirect: https
    idle_timeout: 60s # web.cfg:5
    allow: [10.0.0.0/8]

  http_8080: # web.cfg:18
    bind: 0.0.0.0:8080
    protocol: http
    redirect: https
    idle_timeout: 60s # web.cfg:5

  https: # web.cfg:10
    bind: 0.0.0.0:443
    protocol: auto
    routes:
      - {protocol: mqtt_ws, path: /mqtt*, upstream: emqx_ws}
      - {path: /mqtt*, refuse: true}
      - {host: api.example.com, path: /api/*, upstream: api}
      - {protocol: http, upstream: dashboard}
    tls: # web.cfg:10
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # web.cfg:10
    idle_timeout: 60s # web.cfg:5, for clients without keepalive
    allow: [10.0.0.0/8]

upstreams:
  api: # web.cfg:28
    balance: round_robin
    connect_timeout: 5s # web.cfg:4
    response_timeout: 60s # web.cfg:6
    endpoints:
      - {address: 10.0.0.2:8000, name: a}

  dashboard: # web.cfg:30
    balance: round_robin
    connect_timeout: 5s # web.cfg:4
    response_timeout: 60s # web.cfg:6
    endpoints:
      - {address: 10.0.0.1:18083, name: a}
    health:
      active: {type: tcp, interval: 2s}

  emqx_ws: # web.cfg:26
    balance: round_robin
    connect_timeout: 5s # web.cfg:4
    endpoints:
      - {address: 10.0.0.1:8083, name: a}

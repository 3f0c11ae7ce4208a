# Generated from http-rules.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  ws: # http-rules.cfg:9
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    routes:
      - {source: 10.0.0.0/8, path: /mqtt/admin*, upstream: emqx_ws}
      - {path: /mqtt/admin*, refuse: true}
      - {path: /mqtt*, upstream: emqx_ws}
      - {refuse: true}
    request_headers:
      X-Frontend: web
    idle_timeout: 60s # http-rules.cfg:5, for clients without keepalive
    deny: [10.9.0.0/16, 198.51.100.0/24]

  ws_8085: # http-rules.cfg:18
    bind: 0.0.0.0:8085
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # http-rules.cfg:5, for clients without keepalive
    allow: [10.0.0.0/8]
    deny: [10.9.0.0/16]

  ws_8086: # http-rules.cfg:24
    bind: 0.0.0.0:8086
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # http-rules.cfg:5, for clients without keepalive
    deny: [10.9.0.0/16]

upstreams:
  emqx_ws: # http-rules.cfg:31
    balance: round_robin
    connect_timeout: 5s # http-rules.cfg:4
    endpoints:
      - {address: 10.0.0.1:8083, name: a}

# Generated from behind-http.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  ws: # behind-http.cfg:11
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # behind-http.cfg:5, for clients without keepalive
    deny: [198.51.100.0/24]
    websocket: {trust_forwarded: [10.0.0.0/8, 127.0.0.0/8], health_path: /health}

  ws_8085: # behind-http.cfg:18
    bind: 0.0.0.0:8085
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # behind-http.cfg:5, for clients without keepalive
    deny: [203.0.113.0/24]
    websocket: {trust_forwarded: [10.0.0.0/8, 127.0.0.0/8], health_path: /alb}

  ws_8086: # behind-http.cfg:26
    bind: 0.0.0.0:8086
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # behind-http.cfg:5, for clients without keepalive
    websocket: {trust_forwarded: [127.0.0.0/8]}

  ws_8087: # behind-http.cfg:33
    bind: 0.0.0.0:8087
    protocol: mqtt_ws
    upstream: emqx_ws
    request_headers:
      X-Client: $remote_addr
    idle_timeout: 60s # behind-http.cfg:5, for clients without keepalive
    allow: [10.0.0.0/8]
    websocket: {health_path: /health}

  ws_8088: # behind-http.cfg:39
    bind: 0.0.0.0:8088
    protocol: mqtt_ws
    upstream: emqx_ws
    idle_timeout: 60s # behind-http.cfg:5, for clients without keepalive
    allow: [10.0.0.0/8]
    websocket: {health_path: /health}

upstreams:
  emqx_ws: # behind-http.cfg:45
    balance: round_robin
    connect_timeout: 5s # behind-http.cfg:4
    endpoints:
      - {address: 10.0.0.1:8083, name: a}

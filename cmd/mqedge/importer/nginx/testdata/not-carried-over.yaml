# Generated from not-carried-over.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # not-carried-over.conf:20
    bind: 0.0.0.0:1883
    upstream: mqtt
    idle_timeout: 3600s # for clients without keepalive

  tcp_8883: # not-carried-over.conf:32
    bind: 0.0.0.0:8883
    protocol: tcp # TLS is passed through unchanged
    upstream: tcp_8883
    routes:
      - {sni: a.example.com, upstream: a.example.com}

upstreams:
  a.example.com: # not-carried-over.conf:10
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:8883}
    health:
      passive: {max_fails: 1}

  mqtt: # not-carried-over.conf:18
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

  tcp_8883: # not-carried-over.conf:11
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.2:8883}
    health:
      passive: {max_fails: 1}

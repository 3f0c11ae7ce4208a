# Generated from rules.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

log:
  syslog: {address: udp://10.0.0.9:514, facility: local0, tag: haproxy, format: rfc3164}

access_log:
  syslog: {address: udp://10.0.0.9:514, facility: local0, tag: haproxy, format: rfc3164}

listeners:
  mqtt: # rules.cfg:11
    bind: 0.0.0.0:1883
    upstream: emqx
    idle_timeout: 60s # rules.cfg:6, for clients without keepalive
    allow: [10.0.0.0/8, 192.168.0.0/16]
    deny: [10.6.6.6/32, 10.7.0.0/16, 10.8.8.8/32]
    max_connections_per_ip: 20
    connect_rate: {per_second: 200}

  mqtt_1884: # rules.cfg:29
    bind: 0.0.0.0:1884
    upstream: emqx
    idle_timeout: 60s # rules.cfg:6, for clients without keepalive
    allow: [10.6.6.6/32, 11.0.0.0/8]

  mqtt_1885: # rules.cfg:37
    bind: 0.0.0.0:1885
    upstream: emqx
    idle_timeout: 60s # rules.cfg:6, for clients without keepalive
    deny: [10.1.1.1/32]
    max_connections_per_ip: 5

upstreams:
  emqx: # rules.cfg:43
    balance: round_robin
    connect_timeout: 5s # rules.cfg:8
    endpoints:
      - {address: 10.0.0.1:1883, name: n1}

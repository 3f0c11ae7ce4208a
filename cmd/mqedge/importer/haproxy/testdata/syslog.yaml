# Generated from syslog.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

log:
  syslog: {address: /dev/log, facility: local1, tag: edge, format: rfc3164}

access_log:
  syslog: {address: tcp://logs.example.com:601, facility: authpriv, tag: edge}

listeners:
  mqtt: # syslog.cfg:10
    bind: 0.0.0.0:1883
    upstream: mqtt
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

upstreams:
  mqtt: # syslog.cfg:9
    balance: round_robin
    endpoints:
      - {address: 192.0.2.11:1883, name: a}

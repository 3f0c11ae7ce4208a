# Generated from log-syslog.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

log:
  syslog: {address: /dev/log, facility: syslog, tag: edge, format: rfc3164}

access_log: # log-syslog.conf:6
  format: $msec
  syslog: {address: 'udp://[::1]:514', facility: local7, tag: nginx, format: rfc3164}

listeners:
  mqtt: # log-syslog.conf:6
    bind: 0.0.0.0:1883
    upstream: mqtt_1883

upstreams:
  mqtt_1883: # log-syslog.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

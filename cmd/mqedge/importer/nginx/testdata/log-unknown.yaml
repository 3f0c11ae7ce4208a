# Generated from log-unknown.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log: # log-unknown.conf:6
  path: DIR/logs/stream.log
  format: 'escape=json $remote_addr [$time_local] - ${status} $msec - "$upstream_addr"'

listeners:
  mqtt: # log-unknown.conf:7
    bind: 0.0.0.0:1883
    upstream: mqtt_1883

  mqtt_1884: # log-unknown.conf:8
    bind: 0.0.0.0:1884
    upstream: mqtt_1883

upstreams:
  mqtt_1883: # log-unknown.conf:7
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

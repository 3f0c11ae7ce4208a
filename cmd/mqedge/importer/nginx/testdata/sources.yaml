# Generated from sources.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # sources.conf:8
    bind: 0.0.0.0:1883
    upstream: mqtt_1883

  mqtt_8883: # sources.conf:9
    bind: 0.0.0.0:8883
    upstream: mqtt_1883_8883

upstreams:
  mqtt_1883: # sources.conf:8
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    source_addresses: [10.0.0.5, 10.0.0.6]
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

  mqtt_1883_8883: # sources.conf:9
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

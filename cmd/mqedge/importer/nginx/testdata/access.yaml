# Generated from access.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # access.conf:10
    bind: 0.0.0.0:1883
    upstream: mqtt
    deny: [192.0.2.66/32]
    max_connections: 1000
    max_connections_per_ip: 100

  mqtt_1884: # access.conf:11
    bind: 0.0.0.0:1884
    upstream: mqtt
    allow: [10.0.0.0/8, 192.168.1.0/24]

  mqtt_1885: # access.conf:13
    bind: 0.0.0.0:1885
    upstream: mqtt
    allow: [10.0.0.0/8]
    deny: [10.0.0.1/32]

  mqtt_1886: # access.conf:14
    bind: 0.0.0.0:1886
    upstream: mqtt
    deny: [10.0.0.0/32, 10.0.0.2/31]

  mqtt_1887: # access.conf:15
    bind: 0.0.0.0:1887
    upstream: mqtt
    deny: [0.0.0.0/0, '::/0']

  mqtt_1888: # access.conf:16
    bind: 0.0.0.0:1888
    upstream: mqtt

  mqtt_1889: # access.conf:17
    bind: 0.0.0.0:1889
    upstream: mqtt
    proxy_protocol: {trust: [10.2.0.1/32, fd00::/8], timeout: 3s}
    deny: [192.0.2.66/32]

  mqtt_1890: # access.conf:18
    bind: 0.0.0.0:1890
    upstream: mqtt
    proxy_protocol:
      trust: [10.1.0.0/16]
      timeout: 30s # nginx's default
    deny: [192.0.2.66/32]

  mqtt_1891: # access.conf:18
    bind: 0.0.0.0:1891
    upstream: mqtt
    deny: [192.0.2.66/32]

upstreams:
  mqtt: # access.conf:8
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

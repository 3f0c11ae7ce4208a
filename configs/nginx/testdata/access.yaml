# Generated from access.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # access.conf:10
    bind: 0.0.0.0:1883
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [192.0.2.66/32]
    max_connections: 1000
    max_connections_per_ip: 100
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1884: # access.conf:11
    bind: 0.0.0.0:1884
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    allow: [10.0.0.0/8, 192.168.1.0/24]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1885: # access.conf:13
    bind: 0.0.0.0:1885
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    allow: [10.0.0.0/8]
    deny: [10.0.0.1/32]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1886: # access.conf:14
    bind: 0.0.0.0:1886
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [10.0.0.0/32, 10.0.0.2/31]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1887: # access.conf:15
    bind: 0.0.0.0:1887
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [0.0.0.0/0, '::/0']
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1888: # access.conf:16
    bind: 0.0.0.0:1888
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1889: # access.conf:17
    bind: 0.0.0.0:1889
    upstream: mqtt
    proxy_protocol: {trust: [10.2.0.1/32, fd00::/8], timeout: 3s}
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [192.0.2.66/32]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1890: # access.conf:18
    bind: 0.0.0.0:1890
    upstream: mqtt
    proxy_protocol:
      trust: [10.1.0.0/16]
      timeout: 30s # nginx's default
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [192.0.2.66/32]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

  mqtt_1891: # access.conf:18
    bind: 0.0.0.0:1891
    upstream: mqtt
    idle_timeout: 600s # nginx's default, for clients without keepalive
    deny: [192.0.2.66/32]
    tcp: {user_timeout: 0s} # as in nginx, the kernel's timeout of about 15 minutes applies

upstreams:
  mqtt: # access.conf:8
    balance: round_robin
    connect_timeout: 60s # nginx's default
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

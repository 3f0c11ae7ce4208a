# Generated from clients.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log: # clients.conf:5
  path: /var/log/nginx/mqtt.log
  format: $proxy_protocol_addr by $realip_remote_addr:$realip_remote_port $status

listeners:
  mqtt: # clients.conf:7
    bind: 0.0.0.0:1883
    upstream: mqtt_1883
    proxy_protocol:
      trust: [10.0.0.0/8]
      timeout: 30s # nginx's default

  mqtt_1884: # clients.conf:8
    bind: 0.0.0.0:1884
    upstream: mqtt_1883_1884
    proxy_protocol:
      trust: [10.0.0.0/8]
      timeout: 30s # nginx's default

  tcp_1885: # clients.conf:9
    bind: 0.0.0.0:1885
    protocol: tcp # if this is MQTT, write mqtt to enable the MQTT features
    upstream: tcp_1884
    proxy_protocol:
      trust: [10.0.0.0/8]
      timeout: 30s # nginx's default

upstreams:
  mqtt_1883: # clients.conf:7
    balance: round_robin
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

  mqtt_1883_1884: # clients.conf:8
    balance: round_robin
    send_proxy: v2
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

  tcp_1884: # clients.conf:9
    balance: round_robin
    send_proxy: v2
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1884}
    health:
      passive: {max_fails: 1}

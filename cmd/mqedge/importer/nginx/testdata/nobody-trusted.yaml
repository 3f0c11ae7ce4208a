# Generated from nobody-trusted.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # nobody-trusted.conf:3
    bind: 0.0.0.0:1883
    upstream: mqtt_1883
    proxy_protocol:
      trust: [0.0.0.0/0, '::/0'] # dangerous: list only your load balancers
      timeout: 30s # nginx's default

upstreams:
  mqtt_1883: # nobody-trusted.conf:3
    balance: round_robin
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    health:
      passive: {max_fails: 1}

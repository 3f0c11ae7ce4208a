# Generated from dns.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # dns.conf:7
    bind: 0.0.0.0:1883
    upstream: by_address

  mqtt_1884: # dns.conf:8
    bind: 0.0.0.0:1884
    upstream: by_service

  mqtt_1885: # dns.conf:9
    bind: 0.0.0.0:1885
    upstream: both

  mqtt_1886: # dns.conf:10
    bind: 0.0.0.0:1886
    upstream: brokers

upstreams:
  both: # dns.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
    dns: {name: brokers.example.com, port: 1883, interval: 30s, resolver: 10.0.0.53:53}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  brokers: # dns.conf:10
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: brokers.example.com:1883}
    health:
      passive: {max_fails: 1}

  by_address: # dns.conf:4
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    dns: {name: brokers.example.com, port: 1883, interval: 30s, resolver: 10.0.0.53:53}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  by_service: # dns.conf:5
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    dns: {name: _mqtt._tcp.example.com, type: srv, resolver: 10.0.0.54:5353}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

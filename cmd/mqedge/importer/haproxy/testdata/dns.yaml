# Generated from dns.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # dns.cfg:17
    bind: 0.0.0.0:1883
    upstream: by_address
    idle_timeout: 300s # dns.cfg:13, for clients without keepalive

  mqtt_1884: # dns.cfg:22
    bind: 0.0.0.0:1884
    upstream: by_service
    idle_timeout: 300s # dns.cfg:13, for clients without keepalive

upstreams:
  by_address: # dns.cfg:16
    send_proxy: v2
    connect_timeout: 10s # dns.cfg:12
    dns: {name: emqx.example.com, port: 1883, interval: 1s, resolver: 10.0.0.53:53}
    health:
      active: {type: tcp, interval: 2s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  by_service: # dns.cfg:21
    balance: round_robin
    connect_timeout: 10s # dns.cfg:12
    dns: {name: _mqtt._tcp.example.com, type: srv, interval: 1s, resolver: 10.0.0.53:53}
    health:
      active: {type: tcp, interval: 2s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

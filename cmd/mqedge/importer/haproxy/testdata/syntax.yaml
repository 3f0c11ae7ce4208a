# Generated from syntax.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # syntax.cfg:19
    bind: 0.0.0.0:1883
    upstream: with_space
    idle_timeout: 86400s # syntax.cfg:11, for clients without keepalive

upstreams:
  with_space: # syntax.cfg:18
    balance: round_robin
    connect_timeout: 1.5s # syntax.cfg:12
    endpoints:
      - {address: 10.0.0.5:1883, name: one, weight: 7}
      - {address: 10.0.0.6:1883, name: three}
    health:
      active: {type: tcp, interval: 4s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

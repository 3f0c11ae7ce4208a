# Generated from protected.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # protected.cfg:7
    bind: 0.0.0.0:1883
    upstream: mqtt
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

upstreams:
  mqtt: # protected.cfg:6
    balance: round_robin
    endpoints:
      - {address: 10.0.0.1:1883, name: a}
      - {address: 10.0.0.2:1883, name: b}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

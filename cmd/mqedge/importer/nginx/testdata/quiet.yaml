# Generated from quiet.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  http: # quiet.conf:2
    bind: 0.0.0.0:8080
    protocol: http
    redirect: https
    redirect_port: 8443

  mqtt: # quiet.conf:7
    bind: 0.0.0.0:1883
    upstream: emqx

upstreams:
  emqx: # quiet.conf:6
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883}
      - {address: 10.0.0.1:11883}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

# yaml-language-server: $schema=../mqedge.schema.json
# Unencrypted MQTT, balanced over three EMQX nodes, for a network that you trust.
#
# What to change: the endpoints.
#
# EMQX needs no change, but it sees mqedge's address as the address of every client. To pass on the real client IP, set send_proxy: v2
# here and listeners.tcp.default.proxy_protocol = true in EMQX, both at the same time.

listeners:
  mqtt:
    bind: 0.0.0.0:1883
    upstream: emqx

upstreams:
  emqx:
    health:
      active: {type: mqtt}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes); add username and password if EMQX needs them
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.0.11:1883, node: node1}
      - {address: 10.0.0.12:1883, node: node2}
      - {address: 10.0.0.13:1883, node: node3}

# yaml-language-server: $schema=../mqedge.schema.json
# Sticky sessions: a device that reconnects gets the same EMQX node, where its session is, because clients are balanced by a hash of the
# client id. All edges with the same endpoints pick the same node, in whatever order the endpoints are listed. When a node goes away, its
# clients are spread over the other nodes, and return to it when they reconnect after it is back. All other clients stay where they are.
#
# The health check asks EMQX's HTTP API whether a node accepts clients, so a node that is starting or is being evacuated gets none.
# Slow start protects a returning node from too many connections at once.
#
# What to change: the certificate files and the endpoints. mqedge must be able to reach each node's dashboard port, 18083.
#
# On EMQX 5 and later: listeners.tcp.default.proxy_protocol = true

listeners:
  mqtts:
    bind: 0.0.0.0:8884
    upstream: emqx
    tls:
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}

upstreams:
  emqx:
    balance: hash
    hash_key: client_id
    send_proxy: v2
    slow_start: {connects_per_second: 200, for: 60s}   # for a returning node; the other nodes take the rest
    health:
      active: {type: emqx}          # with several nodes on one host use mqtt, which checks each listener directly
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes); add username and password if EMQX needs them
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.0.11:1883, node: node1}
      - {address: 10.0.0.12:1883, node: node2}
      - {address: 10.0.0.13:1883, node: node3}

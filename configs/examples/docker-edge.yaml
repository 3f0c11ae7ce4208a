# yaml-language-server: $schema=../mqedge.schema.json
# The edge for the containers that agents announce (see docker-agent.yaml). It also announces the containers on its own host, so
# that host needs no separate agent.
#
# What to change: the certificate files, join and allow. On a host without Docker, remove the line with docker.

listeners:
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls:
      certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}]

upstreams:
  emqx:
    gossip: emqx                              # the value of the containers' label mqedge.service
    send_proxy: v2                            # EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true
    health:
      active: {type: mqtt}
      delivery: {}                            # avoids a node outside its cluster (for up to 30 nodes); add a login if EMQX needs one
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    slow_start: {connects_per_second: 200, for: 30s}

gossip:
  key_file: gossip.keys
  join: [10.0.0.1:7946, 10.0.0.2:7946]        # the edges
  allow: [10.0.0.0/8]
  docker: {}

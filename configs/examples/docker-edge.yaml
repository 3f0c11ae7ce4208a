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
    move: live                      # with both keys, devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # Omit live_move for EMQX 5 with durable sessions, where it delays wills by up to 10 minutes.
    live_move:
      translate: true
      grace: "off"                  # change it to 1s before you use EMQX 6
      #session_expiry: 2h           # moves all persistent MQTT 3 sessions too; it must equal EMQX's mqtt.session_expiry_interval
    slow_start: {connects_per_second: 200, for: 30s}

gossip:
  key_file: gossip.keys
  join: [10.0.0.1:7946, 10.0.0.2:7946]        # the edges
  allow: [10.0.0.0/8]
  state_file: ${STATE_DIRECTORY:-.}/gossip.json    # keeps the known endpoints across a restart
  docker: {}

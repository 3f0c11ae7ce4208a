# yaml-language-server: $schema=../mqedge.schema.json
# Replaces nginx in front of EMQX instances that come and go. No instance is listed here: an agent on their host announces them (see
# host-network-agent.yaml), so this file does not change when you add one. docs/guides/gossip.md describes the whole setup.
#
# What to change: cert_file and key_file.

listeners:
  mqtts:
    bind: 0.0.0.0:8884              # listen 8884 ssl
    upstream: emqx                  # proxy_pass
    tls:
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}
    idle_timeout: 350s              # proxy_timeout; a client with a keepalive gets at least 1.5 times its keepalive

upstreams:
  emqx:
    gossip: emqx                    # the service that agents announce
    send_proxy: v2                  # proxy_protocol on
    # Try all endpoints. When an instance is killed, its three endpoints fail at once, which could use up the default of three tries.
    tries: 0
    health:
      active: {type: mqtt}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes); add username and password if EMQX needs them
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    # source_addresses: [127.0.1.1, 127.0.1.2]   # each address allows 28,000 more connections to each endpoint

gossip:
  name: edge
  bind: 127.0.0.1:7946              # with agents on other hosts: 0.0.0.0:7946
  key_file: gossip.keys             # create it with mqedge keygen gossip.keys, and copy it to every host

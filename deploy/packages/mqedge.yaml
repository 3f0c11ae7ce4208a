# `mqedge explain KEY` describes a key. `systemctl reload mqedge` applies changes without disconnecting clients.
# `mqedge init NODE...` writes such a file for your nodes.

listeners:
  mqtt:
    bind: 127.0.0.1:1884            # without TLS, so for this host only
    upstream: emqx
  #mqtts:
  #  bind: 0.0.0.0:8884
  #  upstream: emqx
  #  tls:
  #    certificates:
  #      - {cert_file: /etc/mqedge/cert.pem, key_file: /etc/mqedge/key.pem}

upstreams:
  emqx:
    send_proxy: v2                  # EMQX's listener must expect it; "off" for other brokers
    health:
      active: {type: mqtt}          # connects to each node every 5 s
      #delivery: {}                 # avoids a node outside its cluster (for 2 to 30 nodes)
    #move: live                     # many devices stay connected while their node is drained
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 127.0.0.1:1883, node: node1}    # one line for each node

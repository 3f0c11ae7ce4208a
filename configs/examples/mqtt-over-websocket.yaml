# yaml-language-server: $schema=../mqedge.schema.json
# MQTT over WebSocket for browsers, without TLS on port 8083 and with TLS on port 8084. mqedge forwards the connections to EMQX's
# WebSocket listener, and keeps the path of the HTTP request, such as /mqtt.
#
# What to change: the certificate files and the endpoints.
#
# On EMQX 5 and later: listeners.ws.default.proxy_protocol = true
# send_proxy needs that setting. Without both, EMQX takes the client's address from X-Forwarded-For, which mqedge sets. From 6.3 it does so
# only with listeners.ws.default.websocket.proxy_address_header = x-forwarded-for.

listeners:
  ws:
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws
  wss:
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: emqx_ws
    tls:
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}

upstreams:
  emqx_ws:
    send_proxy: v2
    health:
      active: {type: tcp}
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes); add username and password if EMQX needs them
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.0.11:8083, node: node1}
      - {address: 10.0.0.12:8083, node: node2}
      - {address: 10.0.0.13:8083, node: node3}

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
    move: live                      # with both keys, devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # Omit live_move for EMQX 5 with durable sessions, where it delays wills by up to 10 minutes.
    live_move:
      translate: true               # over WebSocket it needs websocket.terminate; see docs/guides/websocket-and-http.md
      grace: "off"                  # change it to 1s before you use EMQX 6
    endpoints:
      - {address: 10.0.0.11:8083, node: node1}
      - {address: 10.0.0.12:8083, node: node2}
      - {address: 10.0.0.13:8083, node: node3}

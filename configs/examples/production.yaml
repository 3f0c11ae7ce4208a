# yaml-language-server: $schema=../mqedge.schema.json
# An edge on 10.0.0.1 for three EMQX nodes and up to about 25,000 clients, with TLS, WebSocket, limits, an access log and a protected
# admin address. docs/start/production.md explains each section, and how to create the files that this one names.

listeners:
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls:
      certificates:
        - {cert_file: fullchain.pem, key_file: privkey.pem}
    max_connections: 40000          # well above the number of your devices
    connect_rate:                   # after an outage, devices wait here instead of overloading EMQX
      per_second: 1000
      queue: 20000
      wait: 20s
    #max_connections_per_ip: 100    # not if many devices share an address, as in a mobile network

  wss:
    bind: 0.0.0.0:8084
    protocol: mqtt_ws
    upstream: emqx-ws
    # To keep WebSocket devices connected while you restart a node, turn on the next key, write upstream: emqx above, and delete the
    # upstream emqx-ws. EMQX then applies the authentication of port 1883 to these devices, so if that port has no passwords, anybody can
    # log in. First read docs/guides/websocket-and-http.md.
    #websocket: {terminate: true}
    tls:
      certificates:
        - {cert_file: fullchain.pem, key_file: privkey.pem}
    max_connections: 10000
    connect_rate:
      per_second: 250
      queue: 5000
      wait: 20s

upstreams:
  emqx:
    send_proxy: v2                  # tells EMQX each client's real address
    health:
      active: {type: mqtt}          # connects to each node every 5 s
      delivery: &delivery           # finds a node that has lost contact with its cluster
        username: mqedge
        password: "${file:mqedge.password}"
    move: live                      # keeps many devices connected while you drain their node
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.0.11:1883, node: node1}
      - {address: 10.0.0.12:1883, node: node2}
      - {address: 10.0.0.13:1883, node: node3}

  emqx-ws:                          # has the same node names, so that one command drains both ports of a node
    send_proxy: v2
    health:
      active: {type: tcp}
      delivery: *delivery           # the same settings as above
    move: live
    endpoints:
      - {address: 10.0.0.11:8083, node: node1}
      - {address: 10.0.0.12:8083, node: node2}
      - {address: 10.0.0.13:8083, node: node3}

access_log:
  path: /var/log/mqedge/access.log

admin:
  bind: 10.0.0.1:9901               # this host's private address, for Prometheus and the dashboard
  token_file: admin.token           # needed for every change, such as a drain
  read_token_file: read.token       # allows reading, but no changes
  protect_reads: true

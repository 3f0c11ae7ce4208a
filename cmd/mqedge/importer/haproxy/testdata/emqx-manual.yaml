# Generated from emqx-manual.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

log:
  syslog: {address: udp://127.0.0.1:514, facility: local3, tag: haproxy, format: rfc3164}

access_log:
  syslog: {address: udp://127.0.0.1:514, facility: local3, tag: haproxy, format: rfc3164}

listeners:
  mqtt: # emqx-manual.cfg:28
    bind: 0.0.0.0:1883
    upstream: mqtt_backend
    idle_timeout: 240s # emqx-manual.cfg:14, for clients without keepalive
    max_connections: 20000
    max_connections_queue: 4096
    mqtt: {connect_timeout: 10s, retry: false} # a client that its broker refuses does not get another one

  mqtts: # emqx-manual.cfg:37
    bind: 0.0.0.0:8883
    upstream: mqtt_backend
    tls: # emqx-manual.cfg:37
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # emqx-manual.cfg:37
    idle_timeout: 240s # emqx-manual.cfg:14, for clients without keepalive
    max_connections: 20000
    max_connections_queue: 4096
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  tcp_18083: # emqx-manual.cfg:60
    bind: 0.0.0.0:18083
    protocol: tcp
    upstream: emqx_dashboard_backend
    idle_timeout: 240s # emqx-manual.cfg:14
    max_connections: 20000
    max_connections_queue: 4096

  ws: # emqx-manual.cfg:49
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: mqtt_ws_backend
    idle_timeout: 240s # emqx-manual.cfg:14, for clients without keepalive
    max_connections: 20000
    max_connections_queue: 4096

upstreams:
  emqx_dashboard_backend: # emqx-manual.cfg:53
    connect_timeout: 10s # emqx-manual.cfg:12
    endpoints:
      - {address: emqx1-cluster.emqx.io:18083, name: emqx1}
      - {address: emqx2-cluster.emqx.io:18083, name: emqx2}
    health:
      active: {type: emqx, interval: 2s}

  mqtt_backend: # emqx-manual.cfg:18
    balance: hash
    hash_strict: true
    send_proxy: v2
    connect_timeout: 10s # emqx-manual.cfg:12
    endpoints:
      - {address: emqx1-cluster.emqx.io:1883, name: emqx1}
      - {address: emqx2-cluster.emqx.io:1883, name: emqx2}
      - {address: emqx3-cluster.emqx.io:1883, name: emqx3}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_ws_backend: # emqx-manual.cfg:41
    balance: round_robin
    send_proxy: v2
    connect_timeout: 10s # emqx-manual.cfg:12
    endpoints:
      - {address: emqx1-cluster.emqx.io:8083, name: emqx1}
      - {address: emqx2-cluster.emqx.io:8083, name: emqx2}
      - {address: emqx3-cluster.emqx.io:8083, name: emqx3}
    #health:
      #active: {type: tcp}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

# Generated from servers.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  mqtt: # servers.cfg:12
    bind: 0.0.0.0:1883
    upstream: weighted
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

  mqtt_1884: # servers.cfg:15
    bind: 0.0.0.0:1884
    upstream: availability
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1885: # servers.cfg:18
    bind: 0.0.0.0:1885
    upstream: payload
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1886: # servers.cfg:21
    bind: 0.0.0.0:1886
    upstream: odd
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1887: # servers.cfg:24
    bind: 0.0.0.0:1887
    upstream: secure
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

  mqtt_1889: # servers.cfg:30
    bind: 0.0.0.0:1889
    routes:
      - {source: 10.0.0.0/8, upstream: weighted_1889}
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

  mqtt_1890: # servers.cfg:36
    bind: 0.0.0.0:1890
    upstream: by_name
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive

upstreams:
  availability: # servers.cfg:51
    balance: hash
    hash_key: username
    hash_strict: true
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: n1}
      - {address: 10.0.0.2:1883, name: n2}
    health:
      active: {type: emqx, interval: 1s, timeout: 1s, rise: 5, fall: 2}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  by_name: # servers.cfg:88
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: n1}

  odd: # servers.cfg:71
    balance: first
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: n1}
      - {address: 10.0.0.2:1883, name: n2}
    health:
      active: {type: tcp, interval: 3s, rise: 3, fall: 2}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  payload: # servers.cfg:60
    balance: hash
    hash_key: source_ip
    hash_strict: true
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    tcp: {keepalive: 45s, user_timeout: 20s}
    source_addresses: [10.0.0.100, 10.0.0.101]
    endpoints:
      - {address: 10.0.0.1:1883, name: n1}
      - {address: 10.0.0.2:1883, name: n2}
    health:
      active: {type: mqtt, interval: 3s, rise: 3, fall: 2}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  secure: # servers.cfg:80
    balance: random_two
    send_proxy: v2
    tls:
      ca_file: DIR/certs/ca.pem
      cert_file: DIR/certs/both.pem
      key_file: DIR/certs/both.pem
      server_name: emqx.example.com
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: emqx1.example.com:8883, name: n1}
      - {address: emqx2.example.com:8883, name: n2}
    #health:
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  weighted: # servers.cfg:39
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: n1, weight: 5, max_connections: 20000}
      - {address: 10.0.0.2:1883, name: n2, weight: 300, backup: true}
      - {address: 10.0.0.3:1883, name: n3, backup: true}
      - {address: '[::1]:1883', name: n8}
      - {address: 10.0.0.9:1883, name: n9}
    health:
      active: {type: tcp, interval: 3s, rise: 3, fall: 2}
      passive: {max_fails: 5}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  weighted_1889: # servers.cfg:39
    send_proxy: v2
    connect_timeout: 4s # servers.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: n1, weight: 5, max_connections: 20000}
      - {address: 10.0.0.2:1883, name: n2, weight: 300, backup: true}
      - {address: 10.0.0.3:1883, name: n3, backup: true}
      - {address: '[::1]:1883', name: n8}
      - {address: 10.0.0.9:1889, name: n9}
    health:
      active: {type: tcp, interval: 3s, rise: 3, fall: 2}
      passive: {max_fails: 5}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

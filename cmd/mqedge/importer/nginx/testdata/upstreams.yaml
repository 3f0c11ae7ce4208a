# Generated from upstreams.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's stream block has no access log either; "-" is stdout

listeners:
  mqtt: # upstreams.conf:45
    bind: 0.0.0.0:1883
    upstream: mqtt_a

  mqtt_1884: # upstreams.conf:46
    bind: 0.0.0.0:1884
    upstream: mqtt_b
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1885: # upstreams.conf:47
    bind: 0.0.0.0:1885
    upstream: mqtt_c

  mqtt_1886: # upstreams.conf:48
    bind: 0.0.0.0:1886
    upstream: mqtt_d

  mqtt_1887: # upstreams.conf:49
    bind: 0.0.0.0:1887
    upstream: mqtt_e
    mqtt: {retry: false} # a client that its broker refuses does not get another one

  mqtt_1888: # upstreams.conf:50
    bind: 0.0.0.0:1888
    upstream: mqtt_f

  mqtt_1889: # upstreams.conf:52
    bind: 0.0.0.0:1889
    upstream: mqtt_a_1889

  mqtt_1890: # upstreams.conf:53
    bind: 0.0.0.0:1890
    upstream: mqtt_a
    idle_timeout: 300s # for clients without keepalive

  mqtt_1892: # upstreams.conf:56
    bind: 0.0.0.0:1892
    upstream: mqtt_1883

  mqtt_1893: # upstreams.conf:57
    bind: 0.0.0.0:1893
    upstream: mqtt_1883

  mqtt_1894: # upstreams.conf:58
    bind: 0.0.0.0:1894
    upstream: emqx

upstreams:
  emqx: # upstreams.conf:58
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: emqx.example.com:1883}
    health:
      passive: {max_fails: 1}

  mqtt_1883: # upstreams.conf:56
    balance: round_robin
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.8.1:1883}
    health:
      passive: {max_fails: 1}

  mqtt_a: # upstreams.conf:3
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883, weight: 3, max_connections: 20000}
      - {address: 10.0.0.2:1883}
      - {address: 10.0.0.3:1883, backup: true}
      - {address: '[2001:db8::1]:1883'}
      - {address: emqx5.example.com:1883}
    dns: {name: _mqtt._tcp.emqx.example.com, type: srv}
    health:
      passive: {max_fails: 5, fail_timeout: 30s}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_a_1889: # upstreams.conf:3
    send_proxy: v1
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.0.1:1883, weight: 3, max_connections: 20000}
      - {address: 10.0.0.2:1883}
      - {address: 10.0.0.3:1883, backup: true}
      - {address: '[2001:db8::1]:1883'}
      - {address: emqx5.example.com:1883}
    dns: {name: _mqtt._tcp.emqx.example.com, type: srv}
    health:
      passive: {max_fails: 5, fail_timeout: 30s}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_b: # upstreams.conf:15
    balance: hash
    hash_key: source_ip
    hash_strict: true
    connect_timeout: 2s
    tries: 2
    endpoints:
      - {address: 10.0.1.1:1883, weight: 2}
      - {address: 10.0.1.2:1883}
    health:
      passive: {max_fails: 0}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_c: # upstreams.conf:22
    balance: random_two
    tries: 1
    endpoints:
      - {address: 10.0.2.1:1883}
      - {address: 10.0.2.2:1883, weight: 65535}
    health:
      passive: {max_fails: 1}
      #active: {type: mqtt}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  mqtt_d: # upstreams.conf:27
    tries: 0 # all endpoints, nginx's default
    tcp: {keepalive: 0s}
    source_addresses: [10.0.0.9]
    endpoints:
      - {address: 10.0.3.1:1883}
    health:
      passive: {max_fails: 1}

  mqtt_e: # upstreams.conf:31
    balance: hash
    hash_strict: true
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.4.1:1883}
    health:
      passive: {max_fails: 1}

  mqtt_f: # upstreams.conf:38
    balance: random_two
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: 10.0.6.1:1883}
    health:
      passive: {max_fails: 1}

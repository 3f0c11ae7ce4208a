# Generated from times.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  http: # times.cfg:46
    bind: 0.0.0.0:80
    protocol: http
    redirect: https
    idle_timeout: 60s # times.cfg:5
    max_connections: 2000
    max_connections_queue: 2000

  mqtt: # times.cfg:12
    bind: 127.0.0.1:1883
    upstream: mqtt
    idle_timeout: 10800s # times.cfg:14, for clients without keepalive
    max_connections: 2000
    max_connections_queue: 2000
    tcp: {keepalive: 7200s}

  mqtt_1884: # times.cfg:13
    bind: 127.0.0.1:1884
    upstream: mqtt
    idle_timeout: 10800s # times.cfg:14, for clients without keepalive
    max_connections: 2000
    max_connections_queue: 2000
    tcp: {keepalive: 7200s, user_timeout: 30s}

  mqtt_1885: # times.cfg:21
    bind: 127.0.0.1:1885
    upstream: seconds
    idle_timeout: 60s # times.cfg:5, for clients without keepalive
    max_connections: 2000
    max_connections_queue: 2000
    tcp: {keepalive: 60s}

  mqtt_1887: # times.cfg:28
    bind: ['[::]:1887', '[::]:1888', 0.0.0.0:1886]
    upstream: no_limit
    idle_timeout: 31536000s # HAProxy has no limit here, for clients without keepalive
    max_connections: 2000
    max_connections_queue: 2000

  mqtts: # times.cfg:36
    bind: 0.0.0.0:8883
    upstream: certificates
    tls: # times.cfg:36
      certificates:
        - {cert_file: DIR/certs/ecdsa.pem, key_file: DIR/certs/ecdsa.pem.key}
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # times.cfg:36
    idle_timeout: 60s # times.cfg:5, for clients without keepalive
    max_connections: 2000
    max_connections_queue: 2000

upstreams:
  certificates: # times.cfg:35
    balance: round_robin
    connect_timeout: 5s # times.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: a}

  mqtt: # times.cfg:11
    balance: round_robin
    connect_timeout: 5s # times.cfg:4
    endpoints:
      - {address: 10.0.0.1:1883, name: a}

  no_limit: # times.cfg:27
    balance: round_robin
    connect_timeout: 5s # times.cfg:4
    source_addresses: [10.0.0.9]
    endpoints:
      - {address: 10.0.0.1:1883, name: a}

  seconds: # times.cfg:20
    balance: round_robin
    connect_timeout: 5s # times.cfg:4
    tcp: {keepalive: 90s, user_timeout: 200s}
    endpoints:
      - {address: 10.0.0.1:1883, name: a}

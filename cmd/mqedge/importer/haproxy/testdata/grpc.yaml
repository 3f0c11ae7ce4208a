# Generated from grpc.cfg by `mqedge import haproxy`. A comment such as haproxy.cfg:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # HAProxy does not log connections either; "-" is stdout

listeners:
  grpc: # grpc.cfg:9
    bind: 0.0.0.0:9000
    protocol: grpc
    upstream: other
    routes:
      - {path: /emqx.exhook*, upstream: exhook}

  grpcs: # grpc.cfg:25
    bind: 0.0.0.0:9443
    protocol: grpc
    upstream: secure
    tls: # grpc.cfg:25
      certificates:
        - {cert_file: DIR/certs/both.pem, key_file: DIR/certs/both.pem}
      cipher_suites: [default, legacy] # grpc.cfg:25

  http: # grpc.cfg:45
    bind: 0.0.0.0:80
    protocol: http
    redirect: https
    idle_timeout: 3600s # grpc.cfg:5

  ws: # grpc.cfg:33
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx_ws
    request_headers:
      X-Real-IP: $remote_addr
    idle_timeout: 3600s # grpc.cfg:5, for clients without keepalive

upstreams:
  emqx_ws: # grpc.cfg:38
    send_proxy: v1
    connect_timeout: 2s # grpc.cfg:4
    endpoints:
      - {address: 10.0.0.1:8083, name: n1}
      - {address: 10.0.0.2:8083, name: n2}
    health:
      active: {type: emqx, interval: 2s}
      #delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.
    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them.

  exhook: # grpc.cfg:15
    balance: round_robin
    connect_timeout: 2s # grpc.cfg:4
    endpoints:
      - {address: 10.0.0.21:9000, name: p1}
      - {address: 10.0.0.22:9000, name: p2}
    health:
      active: {type: grpc, interval: 2s}
    exhook:
      timeout: 3600s

  other: # grpc.cfg:20
    balance: hash
    hash_strict: true
    hash_metadata: x-tenant
    connect_timeout: 2s # grpc.cfg:4
    endpoints:
      - {address: 10.0.0.31:50051, name: s1}
    health:
      active: {type: grpc, interval: 2s}

  secure: # grpc.cfg:28
    tls:
      ca_file: DIR/certs/ca.pem
      server_name: svc.example.com
    connect_timeout: 2s # grpc.cfg:4
    endpoints:
      - {address: svc.example.com:443, name: s1}

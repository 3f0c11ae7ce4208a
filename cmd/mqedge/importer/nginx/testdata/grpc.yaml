# Generated from grpc.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's HTTP access log is not imported; "-" is stdout

listeners:
  grpc: # grpc.conf:27
    bind: 0.0.0.0:9000
    protocol: grpc
    routes:
      - {path: /emqx.exhook.v2.HookProvider/*, upstream: providers, request_headers: {X-Real-IP: $remote_addr}}
      - {path: /grpc.health.v1.Health/*, upstream: grpc_9999}
      - {refuse: true}
    allow: [10.0.0.0/8]

  grpc_50051: # grpc.conf:71
    bind: 0.0.0.0:50051
    protocol: grpc
    upstream: tenants
    routes:
      - {path: /static*, refuse: true}

  grpc_50053: # grpc.conf:80
    bind: 0.0.0.0:50053
    protocol: grpc
    upstream: grpc_443

  grpcs: # grpc.conf:49
    bind: 0.0.0.0:9443
    protocol: grpc
    upstream: provider
    tls: # grpc.conf:52
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
      cipher_suites: [default, legacy] # grpc.conf:47
      client_auth: require
      client_ca_file: DIR/certs/ca.pem

upstreams:
  grpc_443: # grpc.conf:82
    balance: round_robin
    authority: 10.0.0.31
    tls: {}
    tries: 0 # all endpoints, nginx's default
    source_addresses: [10.0.0.1]
    endpoints:
      - {address: 10.0.0.31:443}
    health:
      passive: {max_fails: 1}

  grpc_9999: # grpc.conf:38
    balance: round_robin
    tries: 2
    endpoints:
      - {address: 10.0.0.5:9999}
    health:
      passive: {max_fails: 1}

  provider: # grpc.conf:58
    balance: round_robin
    authority: provider.example.com
    tls:
      ca_file: DIR/certs/ca.pem
      cert_file: DIR/certs/cert.pem
      key_file: DIR/certs/key.pem
      server_name: provider.internal
    connect_timeout: 2s
    endpoints:
      - {address: provider.example.com:443}
    health:
      passive: {max_fails: 1}
    exhook:
      retries: 0

  providers: # grpc.conf:12
    balance: round_robin
    authority: providers
    endpoints:
      - {address: 10.0.0.21:9000}
      - {address: 10.0.0.22:9000}
      - {address: 10.0.0.23:9000, backup: true}
    exhook:
      timeout: 4s # grpc.conf:29

  tenants: # grpc.conf:19
    balance: hash
    hash_strict: true
    hash_metadata: x-tenant-id
    authority: tenants
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: tenants-1.example.com:50051}
      - {address: tenants-2.example.com:50051, weight: 2}
    health:
      passive: {max_fails: 1}

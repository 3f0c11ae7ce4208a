# Generated from grpc-fragment.conf by `mqedge import nginx`. A comment such as nginx.conf:12 names the line that
# a setting comes from. All other keys have their defaults: see `mqedge check --print FILE`.

access_log:
  path: "" # nginx's HTTP access log is not imported; "-" is stdout

listeners:
  grpc: # grpc-fragment.conf:14
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: exhook_servers

  grpc_80: # grpc-fragment.conf:20
    bind: 0.0.0.0:80
    protocol: grpc
    upstream: plain

upstreams:
  exhook_servers: # grpc-fragment.conf:1
    balance: hash
    authority: exhook_servers
    endpoints:
      - {address: hooks-1:9000}
      - {address: hooks-2:9000}
    health:
      passive: {max_fails: 1}
    exhook: {}

  plain: # grpc-fragment.conf:7
    authority: plain
    tries: 0 # all endpoints, nginx's default
    endpoints:
      - {address: a:80}
      - {address: b:50051}
    health:
      passive: {max_fails: 1}

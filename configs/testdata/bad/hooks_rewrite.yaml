listeners:
  a:
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: hooks
    request_headers: {Authorization: Bearer first, X-Real-IP: $remote_addr, X-Admin: ""}
    routes:
      - {path: /emqx.exhook.v2.HookProvider, add_path: /hooks, upstream: hooks}
      - {path: /emqx.exhook.v3.HookProvider, strip_path: true, upstream: hooks}
      - {path: /other.Service, add_path: /other, upstream: other}
  b: {bind: 127.0.0.1:9001, protocol: grpc, upstream: hooks, request_headers: {authorization: Bearer second}}
upstreams:
  hooks: {endpoints: [{address: 10.0.0.1:9000}], exhook: {hooks: [{name: client.authenticate}]}}
  other: {endpoints: [{address: 10.0.0.2:9000}]}

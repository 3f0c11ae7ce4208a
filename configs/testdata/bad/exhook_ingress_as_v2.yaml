listeners:
  hooks: {bind: 127.0.0.1:9000, protocol: grpc, upstream: hooks}
upstreams:
  hooks:
    endpoints: [{address: 127.0.0.1:9001}]
    exhook:
      call_as: v2
      hooks: [{name: message.ingress}]

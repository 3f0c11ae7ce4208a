listeners:
  hooks: {bind: 127.0.0.1:9000, protocol: grpc, upstream: url}
upstreams:
  url: {authority: "https://hooks.example.com", endpoints: [{address: 10.0.0.1:9000}]}
  path: {authority: hooks.example.com/grpc, endpoints: [{address: 10.0.0.1:9000}]}
  name: {authority: hooks.example.com, endpoints: [{address: 10.0.0.1:9000}]}
  port: {authority: "hooks.example.com:8443", endpoints: [{address: 10.0.0.1:9000}]}
  ipv6: {authority: "[2001:db8::1]", endpoints: [{address: 10.0.0.1:9000}]}

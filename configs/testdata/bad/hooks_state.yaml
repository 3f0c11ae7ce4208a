listeners:
  one: {bind: "127.0.0.1:9000", protocol: grpc, upstream: one}
  two: {bind: "127.0.0.1:9001", protocol: grpc, upstream: two}
upstreams:
  one: {balance: hash, endpoints: [{address: 10.0.0.1:9000}], exhook: {state_file: state}}
  two: {balance: hash, endpoints: [{address: 10.0.0.1:9000}], exhook: {state_file: ./state}}

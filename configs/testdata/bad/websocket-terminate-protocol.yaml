listeners:
  web: {bind: 0.0.0.0:80, upstream: web, protocol: http, websocket: {terminate: true}}
  opaque: {bind: 0.0.0.0:8083, upstream: web, protocol: tcp, websocket: {terminate: true}}
upstreams: {web: {endpoints: [{address: 10.0.0.1:8083}]}}

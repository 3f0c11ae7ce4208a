log:
  level:debug
admin: off
listeners:
  a: {bind:0.0.0.0:1884, upstream: emqx}
  b: {bind: “0.0.0.0:1885”, upstream: emqx, routes: [{client_id: ‘gw-*’, upstream: other}]}
  c: {bind: 0.0.0.0:1886, upstream: emqx, tls: true, routes: [{sni: a.example.com, upstream: other}]}
  d: {bind: 0.0.0.0:1887, upstream: emqx, tls: off}
upstreams:
  emqx:
    endpoints: 10.0.0.11:1883, 10.0.0.12:1883
  other:
    endpoints:
      address: 10.0.0.13:1883

listeners:
  mqtt: {bind: ":1883", upstream: emqx}
  dashboard: {bind: ":8080", protocol: http, upstream: dashboard}
upstreams:
  emqx:
    endpoints: [{address: "10.0.0.1:1883", node: n1}, {address: "10.0.0.2:1883", node: n1}]
    health:
      delivery: {on_split: drain, topic: "mqedge/#"}
  dashboard:
    endpoints: [{address: "10.0.0.1:18083"}]
    health:
      delivery: {}

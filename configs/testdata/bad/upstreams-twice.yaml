listeners:
  mqtt: {bind: "127.0.0.1:1884", upstream: emqx}
upstreams:
  spare: {endpoints: [{address: "10.0.0.12:1883"}]}
upstreams:
  emqx: {endpoints: [{address: "10.0.0.11:1883"}]}

listeners:
  off: {bind: "0.0.0.0:1", upstream: emqx, connect_rate: {burst: 5, queue: 100}}
  no-queue: {bind: "0.0.0.0:2", upstream: emqx, connect_rate: {per_second: 500, wait: 30s, queue: 0}}
  wrong: {bind: "0.0.0.0:3", upstream: emqx, connect_rate: {per_second: 2000000, burst: -1, que: 5, wait: 30}, max_half_open: -1}
  early: {bind: "0.0.0.0:4", upstream: emqx, connect_rate: {per_second: 500, queue: 1000}, max_half_open: 1000}
  number: {bind: "0.0.0.0:5", upstream: emqx, connect_rate: 500}
upstreams:
  emqx: {endpoints: [{address: 10.0.0.1:1883}]}

listeners:
  all: {bind: [0.0.0.0:1883, "[::]:1884"], freebind: true, upstream: emqx}
  shared: {bind: [0.0.0.0:1885, 192.0.2.10:1886], freebind: true, upstream: emqx}
  word: {bind: 192.0.2.10:1887, freebind: transparent, upstream: emqx}
upstreams:
  emqx: {endpoints: [{address: 10.0.0.1:1883}]}

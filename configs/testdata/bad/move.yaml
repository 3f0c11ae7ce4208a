listeners:
  opaque: {bind: ":1883", protocol: tcp, upstream: opaque}
  mqtt: {bind: ":1884", upstream: emqx}
  other: {bind: ":1885", upstream: misspelled}
upstreams:
  opaque: {move: live, endpoints: [{address: 10.0.0.1:1883}]}
  emqx: {move: live, endpoints: [{address: 10.0.0.1:1883}]}
  misspelled: {move: life, endpoints: [{address: 10.0.0.1:1883}]}

listeners:
  word: {bind: "0.0.0.0:1", upstream: emqx, tcp: {user_timeout: automatic}}
  unit: {bind: "0.0.0.0:2", upstream: emqx, tcp: {user_timeout: 60}}
  bool: {bind: "0.0.0.0:3", upstream: emqx, tcp: {user_timeout: false}}
  list: {bind: "0.0.0.0:4", upstream: emqx, tcp: {user_timeout: [auto]}}
  negative: {bind: "0.0.0.0:5", upstream: emqx, tcp: {user_timeout: -1ns}}
  other-key: {bind: "0.0.0.0:6", upstream: emqx, tcp: {keepalive: auto}}
  right: {bind: "0.0.0.0:7", upstream: emqx, tcp: {keepalive: 2h, user_timeout: auto}}
upstreams:
  emqx: {tcp: {user_timeout: never}, endpoints: [{address: 10.0.0.1:1883}]}

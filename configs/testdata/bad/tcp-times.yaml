listeners:
  one-lost-probe: {bind: "0.0.0.0:1", upstream: swapped, tcp: {keepalive: 2m, user_timeout: 1m}}
  small: {bind: "0.0.0.0:2", upstream: off, tcp: {keepalive: 500ms, user_timeout: 999ms}}
upstreams:
  swapped: {tcp: {keepalive: 60s, user_timeout: 30s}, endpoints: [{address: 10.0.0.1:1883}]}
  off: {tcp: {keepalive: 60, user_timeout: 48h, keepalive_interval: 5s}, endpoints: [{address: 10.0.0.1:1883}]}

listeners:
  word: {bind: "0.0.0.0:1", upstream: emqx, mqtt: {temporary_refusals: conack}}
  bool: {bind: "0.0.0.0:2", upstream: emqx, mqtt: {temporary_refusals: true}}
  misplaced: {bind: "0.0.0.0:3", upstream: emqx, temporary_refusals: connack}
  right: {bind: "0.0.0.0:4", upstream: emqx, mqtt: {temporary_refusals: connack}}
upstreams:
  emqx: {endpoints: [{address: 10.0.0.1:1883}]}

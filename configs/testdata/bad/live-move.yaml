listeners:
  mqtt: {bind: ":1883", upstream: emqx}
  other: {bind: ":1884", upstream: other}
upstreams:
  emqx:
    endpoints: [{address: "10.0.0.1:1883"}]
    live_move: {grace: 1s}
  other:
    endpoints: [{address: "10.0.0.2:1883"}]
    move: live
    live_move: {grace: 2h, session_expiry: 2h}

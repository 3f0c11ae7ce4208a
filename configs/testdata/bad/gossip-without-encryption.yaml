gossip:
  bind: 127.0.0.1:7946
  announce: [{service: emqx, address: ":1883"}]

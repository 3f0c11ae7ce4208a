listeners:
  mqtt: {bind: 0.0.0.0:1883, upstream: emqx}
upstreams:
  emqx:
    endpoints:
      - {address: 10.0.0.1:1883, name: node1}
      - {address: 10.0.0.2:1883, name: node1}
      - {address: 10.0.0.3:1883}
      - {address: 10.0.0.4:1883}
      - {address: 10.0.0.5:1883, name: "10.0.0.6:1883"}
gossip:
  bind: 127.0.0.1:7946
  announce:
    - {service: emqx, address: ":1883", name: node 2}
  key_file: gossip.keys

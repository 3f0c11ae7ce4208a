# The configuration of the agent on each host with EMQX: it announces what its checks find at work, and carries no traffic.

auto_reload: true

admin:
  bind: 127.0.0.1:9911              # of the host; 9901 may be that of an edge there

drain: {over: 1s, deadline: 10s}    # it has no clients

gossip:
  name: ${NODE_NAME}
  advertise: ${HOST_IP}
  key_file: /secrets/gossip/gossip.keys
  join: ["mqedge-gossip:7946"]
  allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  announce:
    - {service: emqx, address: ":1883", send_proxy: v2, check: {type: mqtt}}
    - {service: emqx-ws, address: ":8083", send_proxy: v2, check: {type: tcp}}

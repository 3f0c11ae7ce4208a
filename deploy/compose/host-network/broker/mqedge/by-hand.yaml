# The same without Docker's socket, which is as good as root: every instance is written down. In compose.yaml, the agent then has
#   command: [run, -c, /etc/mqedge/by-hand.yaml]
# and neither the socket under volumes nor group_add. It finds the instances only once .env has LISTEN_IP.

admin:
  bind: 127.0.0.1:9911

drain: {over: 1s, deadline: 10s}    # it has no clients to part with

gossip:
  bind: 0.0.0.0:7947                # 7946 may be that of an edge on the same host
  advertise: ${HOST_IP}
  join: ["${EDGES}"]
  key_file: /run/secrets/gossip.keys
  allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  announce:
    - {service: emqx, address: ":21871", send_proxy: v2, check: {type: mqtt}}
    - {service: emqx, address: ":21872", send_proxy: v2, check: {type: mqtt}}

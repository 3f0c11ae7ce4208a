# An agent: it announces the containers of this host that have the label mqedge.service, and carries no traffic.

admin:
  bind: 127.0.0.1:9911              # 9901 may be that of an edge on the same host

drain: {over: 1s, deadline: 10s}    # it has no clients to part with

gossip:
  bind: 0.0.0.0:7947                # 7946 may be that of an edge on the same host
  advertise: ${HOST_IP}
  join: ["${EDGES}"]
  key_file: /run/secrets/gossip.keys
  allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16] # the network of your hosts
  docker:
    socket: /var/run/docker.sock

# The edge's configuration where EMQX runs on the network of its hosts: the agents there announce it.

auto_reload: true

admin:
  bind: "[::]:9901"               # IPv4 and IPv6: probes come to the address of the pod
  token_file: /secrets/admin/token

drain: {delay: 20s, over: 60s, deadline: 75s}

listeners:
  mqtts:
    bind: "[::]:8883"
    upstream: emqx
    tls: &tls
      certificates:
        - {cert_file: /secrets/tls/tls.crt, key_file: /secrets/tls/tls.key}
  wss:
    bind: "[::]:8084"
    protocol: mqtt_ws
    upstream: emqx-ws
    tls: *tls

upstreams:
  emqx:
    send_proxy: v2
    gossip: emqx
    health:
      active: {type: emqx}
      delivery: &delivery {}        # avoids a node outside its cluster (for up to 30 nodes); ../README.md adds a login
  emqx-ws:
    send_proxy: v2
    gossip: emqx-ws
    health:
      active: {type: emqx}
      delivery: *delivery

gossip:
  name: ${POD_NAME}
  advertise: ${POD_IP}
  key_file: /secrets/gossip/gossip.keys
  join: ["mqedge-gossip:7946"]      # the edges; the agents call them too, so that everybody is found
  allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16] # the networks of your pods and nodes

# An edge whose endpoints are announced by the agents of the EMQX hosts.

listeners:
  mqtts:
    bind: 0.0.0.0:8884              # 8883 is often that of an EMQX on the same host
    upstream: emqx
    tls:
      certificates:
        - {cert_file: /certs/cert.pem, key_file: /certs/key.pem}

upstreams:
  emqx:
    send_proxy: v2
    gossip: emqx
    health:
      active: {type: mqtt}          # several instances on a host: not emqx, which asks one dashboard for all of them
      delivery: {}                  # avoids a node outside its cluster (for up to 30 nodes)

gossip:
  advertise: ${HOST_IP}
  join: ["${EDGES}"]
  key_file: /run/secrets/gossip.keys
  allow: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16] # the network of your hosts
  state_file: /var/lib/mqedge/gossip.json # a container of commit 021041bf hands its connections only to one with the same state file

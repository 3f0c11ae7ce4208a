# /etc/mqedge/mqedge.yaml of both hosts. Change the addresses.

listeners:
  mqtts:
    bind: 192.0.2.10:8883           # The address that keepalived moves.
    freebind: true                  # The standby listens on it before it has it.
    upstream: emqx
    tls:
      certificates:
        - {cert_file: /etc/mqedge/cert.pem, key_file: /etc/mqedge/key.pem}
      # The same content on both hosts, so that clients resume their TLS sessions after a move.
      ticket_keys_file: /etc/mqedge/ticket-keys
    # After a move all clients come at once. Only one edge is active, so it gets the whole rate that EMQX can take.
    connect_rate: {per_second: 1000, burst: 200, queue: 20000, wait: 20s}

upstreams:
  emqx:
    send_proxy: v2                  # EMQX's listener needs proxy_protocol = true.
    endpoints:
      - address: 192.0.2.21:1883
      - address: 192.0.2.22:1883

# Do not set drain.delay or drain.over. In a gradual stop the address would leave before the devices learn that their connections have ended.

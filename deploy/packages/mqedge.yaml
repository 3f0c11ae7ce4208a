# `mqedge explain KEY` describes a key. `systemctl reload mqedge` applies changes without disconnecting clients.

listeners:
  mqtt:
    bind: 127.0.0.1:1884            # without TLS, so for this host only
    upstream: emqx
  #mqtts:
  #  bind: 0.0.0.0:8884
  #  upstream: emqx
  #  tls:
  #    certificates:
  #      - {cert_file: /etc/mqedge/cert.pem, key_file: /etc/mqedge/key.pem}

upstreams:
  emqx:
    send_proxy: v2                  # EMQX's listener must expect it; "off" for other brokers
    endpoints:
      - {address: 127.0.0.1:1883}   # one line for each node

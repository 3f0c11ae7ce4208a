# yaml-language-server: $schema=../mqedge.schema.json
# Mutual TLS (mTLS) for devices with their own certificates. A device can connect only if its certificate is signed by your CA and not
# revoked. EMQX gets the common name (CN) of the certificate in a PROXY protocol v2 header.
#
# What to change: the files under certs, and the endpoints. Renewed files, including the CRL, are loaded automatically.
#
# On EMQX 5 and later, to use the CN as the username:
#   listeners.tcp.default.proxy_protocol = true
#   mqtt.peer_cert_as_username = cn
# EMQX trusts any PROXY header on that listener, so make sure that only mqedge can reach it.

listeners:
  mqtts:
    bind: 0.0.0.0:8883
    upstream: emqx
    tls:
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}
      client_auth: require                    # request would also accept clients without a certificate
      client_ca_file: certs/devices-ca.pem
      client_crl_file: certs/devices-crl.pem  # omit this if you do not revoke certificates

upstreams:
  emqx:
    send_proxy: v2                            # v1 cannot carry the CN
    health:
      active: {type: mqtt}
      delivery: {username: mqedge}            # avoids a node outside its cluster (for up to 30 nodes); it logs in without a CN
    move: live                      # many devices stay connected while their node is drained; see docs/guides/emqx-maintenance.md
    # To keep the other devices connected too, let `mqedge init --from FILE --live-moves` test your EMQX and add the section live_move.
    endpoints:
      - {address: 10.0.0.11:1883, node: node1}
      - {address: 10.0.0.12:1883, node: node2}
      - {address: 10.0.0.13:1883, node: node3}

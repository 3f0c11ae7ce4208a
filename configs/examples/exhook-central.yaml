# yaml-language-server: $schema=../mqedge.schema.json
# EMQX's hooks, with one central mqedge for all nodes of the cluster. EMQX connects with a client certificate (mTLS). mqedge connects to
# the hook servers with TLS, and checks their health. A second group of hook servers, such as a bridge to Kafka or a database, only gets
# notifications, and EMQX does not wait for it.
#
# What to change: the files under certs, the endpoints and the host names. For high availability, run two of these behind one DNS name.
#
# On EMQX 5 and later, set this once for the cluster. The URLs must use DNS names that are in the certificate, because EMQX does not
# match IP addresses in it.
#   exhook.servers = [
#     {name = hooks,  url = "https://hooks.example.com:9443", request_timeout = 5s, failed_action = deny, auto_reconnect = 2s,
#      ssl = {enable = true, verify = verify_peer, cacertfile = "ca.pem", certfile = "emqx.pem", keyfile = "emqx-key.pem"}},
#     {name = bridge, url = "https://hooks.example.com:9444", request_timeout = 5s, failed_action = ignore,
#      ssl = {enable = true, verify = verify_peer, cacertfile = "ca.pem", certfile = "emqx.pem", keyfile = "emqx-key.pem"}}
#   ]
# If the hooks authenticate all clients, add this, or a node without its hooks accepts every password. It replaces EMQX's own
# authenticators, and locks out whoever the hooks do not accept.
#   authentication = [{mechanism = scram, backend = built_in_database}]

admin:
  bind: 127.0.0.1:9901              # watch mqedge_exhook_fallbacks_total in /metrics

drain:
  deadline: 60s                     # queued early_ack notifications are delivered until this deadline

listeners:
  hooks:
    bind: 0.0.0.0:9443
    protocol: grpc
    upstream: hooks
    tls: &tls
      certificates:
        - {cert_file: certs/cert.pem, key_file: certs/key.pem}
      client_auth: require
      client_ca_file: certs/emqx-ca.pem
    allow: [10.0.0.0/8]
  bridge:
    bind: 0.0.0.0:9444
    protocol: grpc
    upstream: bridge
    tls: *tls
    allow: [10.0.0.0/8]

upstreams:
  hooks:
    balance: hash
    tls: {ca_file: certs/providers-ca.pem}
    endpoints:
      - {address: provider-1.example.com:9000}
      - {address: provider-2.example.com:9000}
      - {address: provider-3.example.com:9000}
    health:
      active: {type: grpc}          # grpc.health.v1, if the hook servers implement it
    exhook:
      # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
      # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish}
      state_file: ${STATE_DIRECTORY:-.}/hooks.json     # optional: where this example kept the hooks at commit 021041bf
      retries: 2
      #hedge_after: 200ms           # optional: saves logins at a server that hangs, but adds load; not for one-time passwords
      on_failure:
        client.authenticate: deny   # regardless of EMQX's failed_action
        client.authorize: deny
        message.publish: deny       # otherwise EMQX publishes it unchecked despite failed_action = deny, except 6.3 with the profile hardened

  bridge:
    balance: hash                   # sends each client's notifications to one hook server, in order
    tls: {ca_file: certs/providers-ca.pem}
    endpoints:
      - {address: bridge-1.example.com:9000}
      - {address: bridge-2.example.com:9000}
    health:
      active: {type: grpc}
    exhook:
      state_file: ${STATE_DIRECTORY:-.}/bridge.json    # optional, as above
      early_ack: [client.connected, client.disconnected, session.subscribed, session.unsubscribed, message.delivered]

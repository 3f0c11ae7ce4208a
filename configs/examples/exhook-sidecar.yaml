# yaml-language-server: $schema=../mqedge.schema.json
# EMQX's hooks, with one mqedge next to each EMQX node. EMQX calls it on loopback, and it balances the calls over the hook servers.
# All mqedge instances pick the same hook server for a client, without talking to each other. If one instance fails, only the hooks
# of its own node are affected.
#
# What to change: the endpoints, and the list under hooks, which must name the hooks that your hook servers register. Without that
# list, a node that starts while no hook server is up could run without hooks and accept every client.
#
# On EMQX 5 and later, set this once for the cluster:
#   exhook.servers = [{name = hooks, url = "http://127.0.0.1:9000", request_timeout = 5s, failed_action = deny, auto_reconnect = 2s}]
# If the hooks authenticate all clients, add this, or a node without its hooks accepts every password. It replaces EMQX's own
# authenticators, and locks out whoever the hooks do not accept.
#   authentication = [{mechanism = scram, backend = built_in_database}]
# On EMQX 4, with the second line under the same condition:
#   exhook.server.hooks.url = http://127.0.0.1:9000
#   allow_anonymous = false

listeners:
  hooks:
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: hooks

upstreams:
  hooks:
    balance: hash                   # by client id
    endpoints:                      # add max_connections, the number of its threads, to each
      - {address: 10.0.0.21:9000}
      - {address: 10.0.0.22:9000}
      - {address: 10.0.0.23:9000}
    exhook:
      # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
      # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish, topics: ["site/#"]}
      #hide_takeovers: true         # with live moves, if your hook servers track which devices are online
      #hedge_after: 200ms           # optional: saves logins at a server that hangs, but adds load; not for one-time passwords

# A hook sidecar: the EMQX instances of this host call it on loopback, and it balances the calls over the hook servers.

admin:
  bind: 127.0.0.1:9912              # 9901 may be that of an edge on the same host, and 9911 is the agent's

listeners:
  hooks:
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: hooks

upstreams:
  hooks:
    balance: hash                   # by client id
    endpoints:                      # your hook servers
      - {address: 10.0.0.21:9000}
      - {address: 10.0.0.22:9000}
    exhook:
      # List what your hook servers register. A node that starts before them would otherwise get no hooks, and accept every client.
      # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
      # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish}
      #hedge_after: 200ms           # optional: saves logins at a server that hangs, but adds load; not for one-time passwords

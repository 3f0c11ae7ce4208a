# The address that EMQX calls its hooks at.

drain: {over: 1s, deadline: 15s}    # connections end when no call is under way

listeners:
  hooks:
    bind: 0.0.0.0:9000              # of a network that only EMQX is on
    protocol: grpc
    upstream: hooks

upstreams:
  hooks:
    balance: hash
    dns: {name: hookserver, port: 9000}
    health:
      active: {type: grpc}
    exhook:
      # What your hook servers register, so that EMQX has its hooks also when it starts before them.
      # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
      # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish}
      #hedge_after: 200ms           # optional: saves logins at a server that hangs, but adds load; not for one-time passwords

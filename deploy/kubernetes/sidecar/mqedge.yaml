# The configuration of the mqedge in each pod of EMQX: EMQX calls its hooks on loopback, and they go on to every pod behind the
# Service hookserver. All sidecars choose the same one for a client, without talking to each other.

auto_reload: true

admin:
  bind: "[::]:9901"               # IPv4 and IPv6: probes come to the address of the pod
  token_file: /secrets/admin/token

drain: {over: 1s, deadline: 15s}    # it ends after EMQX, so there are no calls left; what was answered early is delivered

listeners:
  hooks:
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: hooks

upstreams:
  hooks:
    balance: hash
    kubernetes: {service: hookserver, port: 9000} # without rbac.yaml: dns: {name: hookserver, port: 9000}
    health:
      active: {type: grpc}
    exhook:
      # What your hook servers register. With it EMQX has its hooks also when it starts before any hook server; without, it would
      # let everybody in until then.
      # Remove each hook that no server registers. A leftover client.authenticate can refuse every login on EMQX 5.0 to 5.8.
      # While one server is away, any leftover can fail, and so deny logins, subscriptions or messages.
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish}
      #hedge_after: 200ms           # optional: saves logins at a server that hangs, but adds load; not for one-time passwords

# As ../sidecar/mqedge.yaml, for a hook server in the same pod.

auto_reload: true

admin:
  bind: "[::]:9901"
  token_file: /secrets/admin/token

drain: {over: 1s, deadline: 15s}

listeners:
  hooks:
    bind: 127.0.0.1:9000
    protocol: grpc
    upstream: hooks

upstreams:
  hooks:
    endpoints: [{address: 127.0.0.1:9001}]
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

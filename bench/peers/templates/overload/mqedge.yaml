# The upstream is that of configs/examples/exhook-sidecar.yaml. A test keeps them equal.
log: {level: warn}
access_log: {path: {{.Dir}}/access.log, format: nginx}
admin: {bind: {{.AdminAddr}}}
drain: {over: 0s, deadline: 1s}
listeners:
  bench: {bind: {{.Addr}}, protocol: grpc, upstream: hooks}
upstreams:
  hooks:
    balance: hash
    exhook:
      hooks:
        - {name: client.authenticate}
        - {name: client.authorize}
        - {name: message.publish, topics: ["site/#"]}
      state_file: {{.Dir}}/exhook.json
    endpoints:
{{- range .Endpoints}}
      - {address: {{.}}{{if $.Limit}}, max_connections: 10{{end}}}
{{- end}}

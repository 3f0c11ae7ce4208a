log: {level: warn}
access_log: {path: {{.Dir}}/access.log, format: nginx}
admin: {bind: {{.AdminAddr}}}
drain: {over: 0s, deadline: 1s}
listeners:
  bench: {bind: {{.Addr}}, protocol: http, upstream: site}
upstreams:
  site:
    balance: round_robin
    endpoints:
{{- range .Endpoints}}
      - {address: {{.}}}
{{- end}}

log: {level: warn}
access_log: {path: {{.Dir}}/access.log, format: nginx}
admin: {bind: {{.AdminAddr}}}
drain: {over: 0s, deadline: 1s}
listeners:
  bench:
    bind: {{.Addr}}
    protocol: {{if .OverWebSocket}}mqtt_ws{{else}}mqtt{{end}}
    upstream: sink
{{- if .Terminate}}
    websocket: {terminate: true}
{{- end}}
{{- if .Cert}}
    tls:
      certificates: [{cert_file: {{.Cert}}, key_file: {{.Key}}}]
{{- with .ClientCA}}
      client_auth: require
      client_ca_file: {{.}}
{{- end}}
{{- if .GoRecords}}
      record_layer: go
{{- end}}
{{- end}}
upstreams:
  sink:
    balance: round_robin
    send_proxy: v1
{{- if and .Tuned (not .GoRecords)}}
    move: live
{{- end}}
{{- if .Translate}}
    live_move: {translate: true}
{{- if .HealthChecks}}
    health: {active: {type: mqtt}}
{{- end}}
{{- end}}
    endpoints:
{{- range .Endpoints}}
      - {address: {{.}}}
{{- end}}

{{/*
The configuration file of each role: its `config`, and what follows from other values.
`helm upgrade --reuse-values` ignores the defaults in values.yaml, so templates must work without the values that older charts lack.
*/}}

{{- define "mqedge.edge.config" -}}
{{- $config := deepCopy .Values.edge.config -}}
{{- range $name, $upstream := $config.upstreams -}}
  {{- if not (or $upstream.endpoints $upstream.dns $upstream.kubernetes $upstream.gossip) -}}
    {{- $port := get $.Values.emqx.ports $name | required (printf "edge.config.upstreams.%s has no endpoints: set emqx.ports.%[1]s, or give it endpoints, dns, kubernetes or gossip" $name) -}}
    {{- if $.Values.agent.enabled -}}
      {{- $_ := set $upstream "gossip" $name -}}
    {{- else -}}
      {{- $_ := include "mqedge.source" (list $.Values.discovery $.Values.emqx $port) | fromYaml | merge $upstream -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if include "mqedge.gossip.enabled" . -}}
  {{- $config = mergeOverwrite (include "mqedge.gossip" (list . "${POD_NAME}") | fromYaml) $config -}}
{{- end -}}
{{- include "mqedge.check" (list . "edge" $config) -}}
{{ include "mqedge.admin" . }}
auto_reload: {{ not .Values.restartOnChange }}
{{- with .Values.edge.drain }}
drain: {delay: {{ int .delaySeconds }}s, over: {{ int .overSeconds }}s, deadline: {{ add .overSeconds 15 }}s}
{{- end }}
{{ toYaml $config }}
{{- end }}

{{- define "mqedge.agent.config" -}}
{{- $config := include "mqedge.gossip" (list . "${NODE_NAME}") | fromYaml -}}
{{- $announce := list -}}
{{- range $name, $port := .Values.emqx.ports -}}
  {{- $header := dig "upstreams" $name "send_proxy" "off" $.Values.edge.config -}}
  {{- $announce = append $announce (dict "service" $name "address" (printf ":%d" (int $port)) "send_proxy" $header "check" (dict "type" "tcp")) -}}
{{- end -}}
{{- $_ := set $config.gossip "announce" $announce -}}
{{- $config = mergeOverwrite $config .Values.agent.config -}}
{{- include "mqedge.check" (list . "agent" $config) -}}
admin: {bind: "127.0.0.1:{{ .Values.agent.adminPort }}"}
auto_reload: {{ not .Values.restartOnChange }}
drain: {over: 1s, deadline: 10s}
{{ toYaml $config }}
{{- end }}

{{/* The port comes from the patch, like EMQX's URL. Otherwise a reload would move the listener away from where EMQX calls. */}}
{{- define "mqedge.sidecar.config" -}}
{{- $sidecar := .Values.sidecar -}}
{{- $server := $sidecar.hookServer -}}
{{- $listener := dict "bind" "127.0.0.1:${HOOKS_PORT}" "protocol" "grpc" "upstream" "hooks" -}}
{{- $config := mergeOverwrite (deepCopy $sidecar.config) (dict "listeners" (dict "hooks" $listener)) -}}
{{- $upstream := $config.upstreams.hooks -}}
{{- if $server.container -}}
  {{- if eq (int $server.port) (int $sidecar.port) -}}
    {{- fail "sidecar.port and sidecar.hookServer.port are the same port in one pod: change one of them" -}}
  {{- end -}}
  {{- $_ := set $upstream "endpoints" (prepend ($upstream.endpoints | default list) (dict "address" (printf "127.0.0.1:%d" (int $server.port)))) -}}
{{- else if not (or $upstream.endpoints $upstream.dns $upstream.kubernetes $upstream.gossip) -}}
  {{- $_ := include "mqedge.source" (list .Values.discovery $server $server.port) | fromYaml | merge $upstream -}}
{{- end -}}
{{- include "mqedge.check" (list . "sidecar" $config) -}}
auto_reload: true
{{ include "mqedge.admin" . }}
drain: {over: 1s, deadline: 15s}
{{ toYaml $config }}
{{- end }}

{{/* Probes come to the pod's address, which can be IPv4 or IPv6. */}}
{{- define "mqedge.admin" -}}
admin: {bind: "[::]:9901", token_file: /secrets/admin/token}
{{- end }}

{{/* The source of endpoints for a Service. Takes (list DISCOVERY VALUES PORT), where VALUES has service and namespace. */}}
{{- define "mqedge.source" -}}
{{- $target := index . 1 -}}
{{- if and (eq (first . | default "dns") "kubernetes") (not (contains "." $target.service)) -}}
kubernetes:
  service: {{ quote $target.service }}
  port: {{ last . }}
  {{- with $target.namespace }}
  namespace: {{ quote . }}
  {{- end }}
{{- else -}}
dns:
  name: {{ list $target.service $target.namespace | compact | join "." | quote }}
  port: {{ last . }}
{{- end -}}
{{- end }}

{{/* The ports that clients connect to, as a map from the number to a valid name for a Service. */}}
{{- define "mqedge.edge.ports" -}}
{{- $ports := dict -}}
{{- range $name, $listener := .Values.edge.config.listeners -}}
  {{- range ternary $listener.bind (list $listener.bind) (kindIs "slice" $listener.bind) -}}
    {{- $port := toString . | regexFind ":[1-9][0-9]*$" | trimPrefix ":" | required (printf "edge.config.listeners.%s.bind has no port number: write it as \"[::]:1883\"" $name) -}}
    {{- if not (regexMatch `^(127\.|\[::1\]|localhost:)` .) -}}
      {{- $_ := printf "%s-%s" (regexReplaceAll "[^a-z0-9]+" (lower $name) "-" | trunc 57) $port | trimPrefix "-" | set $ports $port -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if not $ports -}}
  {{- fail "edge.config.listeners has none that clients can reach: add one, or set edge.enabled to false" -}}
{{- end -}}
{{- toYaml $ports -}}
{{- end }}

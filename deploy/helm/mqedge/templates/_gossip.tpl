{{/* "true" if the edges and agents gossip, or else empty. Without replicas, an autoscaler can start several edges. */}}
{{- define "mqedge.gossip.enabled" -}}
{{- $v := .Values -}}
{{- $needed := or $v.agent.enabled (and $v.edge.enabled $v.edge.config.gossip) -}}
{{- $setting := toString $v.gossip.enabled -}}
{{- if eq $setting "false" -}}
  {{- if $needed -}}
    {{- fail "gossip.enabled is false, but agents or edge.config.gossip need gossip: set it to auto" -}}
  {{- end -}}
{{- else if $needed -}}
  true
{{- else if $v.edge.enabled -}}
  {{- $several := or (not (hasKey $v.edge "replicas")) (gt (int $v.edge.replicas) 1) -}}
  {{- if or (eq $setting "true") $v.gossip.secret $several }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* "true" if there can be members besides the edges of this release, or else empty. */}}
{{- define "mqedge.gossip.hasOthers" -}}
{{- if or .Values.agent.enabled .Values.gossip.secret }}true{{ end -}}
{{- end }}

{{/* The name of the Secret with the keys. The generated one avoids NAME-gossip, which users choose for their own. */}}
{{- define "mqedge.gossip.secret" -}}
{{- .Values.gossip.secret | default (print (include "mqedge.name" .) "-gossip-key") -}}
{{- end }}

{{/*
The gossip section. Takes (list $ MEMBER_NAME).
mqedge does not start with an address outside gossip.allow. Some clusters give pods public addresses, so edges that are alone get no limit.
*/}}
{{- define "mqedge.gossip" -}}
{{- $ := first . -}}
{{- $gossip := $.Values.gossip -}}
{{- $join := $gossip.join -}}
{{- if $.Values.edge.enabled -}}
  {{- $join = prepend $join (printf "%s-gossip:%d" (include "mqedge.name" $) (int $gossip.port)) -}}
{{- else if not $join -}}
  {{- fail "gossip.join is empty, and this release has no edges: list host:port of some edges" -}}
{{- else if not $gossip.secret -}}
  {{- fail "gossip.secret is empty, and the agents need the key of the edges in gossip.join: run `kubectl create secret generic mqedge-gossip --from-file=gossip.keys`, then set it to mqedge-gossip" -}}
{{- end -}}
gossip:
  name: {{ last . }}
  bind: "[::]:{{ $gossip.port }}"
  advertise: ${POD_IP}
  key_file: /secrets/gossip/gossip.keys
  join: {{ toJson $join }}
  {{- if $gossip.allow }}
  allow: {{ toJson $gossip.allow }}
  {{- else if and (not (hasKey $gossip "allow")) (include "mqedge.gossip.hasOthers" $) }}
  allow: [10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7"]
  {{- end }}
{{- end }}

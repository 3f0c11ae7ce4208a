{{- /* Without a cluster, lookup finds nothing and the token changes. That is harmless: mqedge reads it for each request. */ -}}
{{- if and (not .Values.adminSecret) (or .Values.edge.enabled .Values.sidecar.enabled) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (print (include "mqedge.name" .) "-admin") }}
apiVersion: v1
kind: Secret
metadata: {{- include "mqedge.metadata" (list . "-admin") | nindent 2 }}
data:
  token: {{ dig "data" "token" (randAlphaNum 48 | b64enc) $existing | quote }}
{{- end }}
{{- if and (include "mqedge.gossip.enabled" .) (not .Values.gossip.secret) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "mqedge.gossip.secret" .) }}
---
{{- if not $existing }}
# WARNING: this key is new. `helm upgrade` keeps it, but `helm template` and Argo CD generate another one each time, and edges with
# different keys share nothing. With those tools, set gossip.secret.
{{- end }}
apiVersion: v1
kind: Secret
metadata: {{- include "mqedge.metadata" (list . "-gossip-key") | nindent 2 }}
data:
  gossip.keys: {{ dig "data" "gossip.keys" (print (randBytes 32) "\n" | b64enc) $existing | quote }}
{{- end }}

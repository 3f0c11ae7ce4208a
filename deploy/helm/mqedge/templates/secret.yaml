{{- /* Without a cluster, lookup finds nothing and the token changes. That is harmless: mqedge reads it for each request. */ -}}
{{- if and (not .Values.adminSecret) (or .Values.edge.enabled .Values.sidecar.enabled) }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (print (include "mqedge.name" .) "-admin") }}
apiVersion: v1
kind: Secret
metadata: {{- include "mqedge.metadata" (list . "-admin") | nindent 2 }}
data:
  token: {{ dig "data" "token" (randAlphaNum 48 | b64enc) $existing | quote }}
{{- end }}

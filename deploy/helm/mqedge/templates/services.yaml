{{- if .Values.edge.enabled }}
{{- $service := .Values.edge.service }}
apiVersion: v1
kind: Service
metadata: {{- include "mqedge.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson $service.annotations }}
spec:
  {{- toYaml $service.spec | nindent 2 }}
  {{- if and (ne $service.spec.type "ClusterIP") (not $service.spec.externalTrafficPolicy) }}
  externalTrafficPolicy: Local # keeps the addresses of clients
  {{- end }}
  selector: {{ include "mqedge.edge.selector" . }}
  ports:
    {{- range $port, $name := include "mqedge.edge.ports" . | fromYaml }}
    - {name: {{ quote $name }}, port: {{ $port }}, targetPort: {{ $port }}}
    {{- end }}
{{- if include "mqedge.gossip.enabled" . }}
---
apiVersion: v1
kind: Service
metadata: {{- include "mqedge.metadata" (list . "-gossip") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # an edge may need the agents to become ready
  selector: {{ include "mqedge.edge.selector" . }}
  ports:
    - {name: gossip, port: {{ .Values.gossip.port }}}
{{- end }}
{{- end }}

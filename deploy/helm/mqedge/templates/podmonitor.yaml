{{- /* Edges and sidecars are separate jobs, because alerts compare the edges of a job. */ -}}
{{- $monitor := .Values.podMonitor }}
{{- range $role, $suffix := dict "edge" "" "sidecar" "-sidecar" }}
{{- if and $monitor.enabled (get $.Values $role).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- merge (include "mqedge.metadata" (list $ $suffix) | fromYaml) (pick $monitor "labels") | toYaml | nindent 2 }}
spec:
  {{- if eq $role "edge" }}
  selector: {matchLabels: {{ include "mqedge.edge.selector" $ }}}
  podMetricsEndpoints: [{port: admin, interval: {{ $monitor.interval }}}]
  {{- else }}
  selector: {} # only sidecars have a port with this name
  podMetricsEndpoints: [{port: mqedge-admin, interval: {{ $monitor.interval }}}]
  {{- end }}
{{- end }}
{{- end }}

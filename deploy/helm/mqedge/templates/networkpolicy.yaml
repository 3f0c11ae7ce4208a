{{- /* Ports are numbers, because not all network plugins resolve names. */ -}}
{{- if and .Values.edge.enabled .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "mqedge.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ include "mqedge.edge.selector" . }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range $port, $_ := include "mqedge.edge.ports" . | fromYaml }}
        - {port: {{ $port }}}
        {{- end }}
    {{- with .Values.networkPolicy.adminFrom }}
    - from: {{ toJson . }}
      ports: [{port: 9901}]
    {{- end }}
    {{- if .Values.gossip.secret }}
    - ports: # selectors do not match agents on the host's network, so the key protects this port
        - {port: {{ .Values.gossip.port }}, protocol: TCP}
        - {port: {{ .Values.gossip.port }}, protocol: UDP}
    {{- end }}
{{- end }}

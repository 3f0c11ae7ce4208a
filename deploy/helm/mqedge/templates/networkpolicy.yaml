{{- /* Ports are numbers, because not all network plugins resolve names. Egress is not limited, so edges reach the API server. */ -}}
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
    {{- if include "mqedge.gossip.enabled" . }}
    - ports:
        - {port: {{ .Values.gossip.port }}, protocol: TCP}
        - {port: {{ .Values.gossip.port }}, protocol: UDP}
      {{- /* Selectors match neither agents on the host's network nor members elsewhere. Then only the key protects this port. */}}
      {{- if not (include "mqedge.gossip.hasOthers" .) }}
      from: [{podSelector: {matchLabels: {{ include "mqedge.edge.selector" . }}}}]
      {{- end }}
    {{- end }}
{{- end }}

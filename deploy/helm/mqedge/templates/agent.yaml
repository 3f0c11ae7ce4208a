{{- define "mqedge.agent.spec" -}}
hostNetwork: true
dnsPolicy: ClusterFirstWithHostNet
terminationGracePeriodSeconds: 30
containers:
  - {{- include "mqedge.container" (list . "agent") | nindent 4 }}
    ports:
      - {name: gossip-tcp, containerPort: {{ .Values.gossip.port }}, protocol: TCP}
      - {name: gossip-udp, containerPort: {{ .Values.gossip.port }}, protocol: UDP}
{{- end }}

{{- if .Values.agent.enabled }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "mqedge.metadata" (list . "-agent") | nindent 2 }}
data:
  mqedge.yaml: | {{- include "mqedge.agent.config" . | nindent 4 }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "mqedge.metadata" (list . "-agent") | nindent 2 }}
spec:
  # An agent of commit 021041bf withdraws its node when it stops. So replace the next agent only when that node is back.
  minReadySeconds: 20
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1}
  selector:
    matchLabels: {{ include "mqedge.agent.selector" . }}
  template: {{- include "mqedge.pod" (list . "agent") | nindent 4 }}
{{- end }}

{{- /*
mqedge ends at most 11 s after drain.deadline, which is overSeconds + 15.
The pod stays ready during drain.delay, because kube-proxy forwards to a terminating pod only while it is ready.
*/ -}}
{{- define "mqedge.edge.spec" -}}
{{- $drain := .Values.edge.drain -}}
terminationGracePeriodSeconds: {{ add $drain.delaySeconds $drain.overSeconds 30 }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector: {matchLabels: {{ include "mqedge.edge.selector" . }}}
    matchLabelKeys: [pod-template-hash] # the pods that a rollout replaces do not count
affinity: # a second constraint would make the scheduler ignore both on nodes without a zone
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: topology.kubernetes.io/zone
          labelSelector: {matchLabels: {{ include "mqedge.edge.selector" . }}}
containers:
  - {{- include "mqedge.container" (list . "edge") | nindent 4 }}
    readinessProbe:
      httpGet: {path: /readyz, port: 9901}
      periodSeconds: 5
      timeoutSeconds: 5
      failureThreshold: {{ div $drain.delaySeconds 5 | add 2 }}
    ports:
      - {name: admin, containerPort: 9901}
      {{- range $port, $_ := include "mqedge.edge.ports" . | fromYaml }}
      - {containerPort: {{ $port }}}
      {{- end }}
{{- end }}

{{- if .Values.edge.enabled }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "mqedge.metadata" (list . "") | nindent 2 }}
data:
  mqedge.yaml: | {{- include "mqedge.edge.config" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "mqedge.metadata" (list . "") | nindent 2 }}
spec:
  {{- if hasKey .Values.edge "replicas" }}
  replicas: {{ .Values.edge.replicas }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: {{ .Values.edge.maxSurge | default 1 | toJson }}}
  selector:
    matchLabels: {{ include "mqedge.edge.selector" . }}
  template: {{- include "mqedge.pod" (list . "edge") | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "mqedge.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # edges that wait for EMQX must not block the drain of a node
  selector:
    matchLabels: {{ include "mqedge.edge.selector" . }}
{{- end }}

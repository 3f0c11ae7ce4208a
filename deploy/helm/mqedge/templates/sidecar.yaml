{{- /* What EMQX's pods get, under the operator's names. A readiness probe would take EMQX out of its Services, so there is none. */ -}}
{{- define "mqedge.sidecar.additions" -}}
initContainers:
  - {{- include "mqedge.container" (list . "sidecar") | nindent 4 }}
    restartPolicy: Always
    ports: [{name: mqedge-admin, containerPort: 9901}]
env:
  - {name: EMQX_EXHOOK__SERVERS__1__NAME, value: hooks}
  - {name: EMQX_EXHOOK__SERVERS__1__URL, value: "http://127.0.0.1:{{ .Values.sidecar.port }}"}
  - {name: EMQX_EXHOOK__SERVERS__1__REQUEST_TIMEOUT, value: 5s}
  - {name: EMQX_EXHOOK__SERVERS__1__FAILED_ACTION, value: deny}
  - {name: EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT, value: 2s}
extraVolumes: {{- include "mqedge.volumes" (list . "sidecar") | nindent 2 }}
{{- end }}

{{- /* A strategic merge patch. It would put mqedge first, so it also names the hook server, which must start earlier and stop later. */ -}}
{{- define "mqedge.sidecar.workloadPatch" -}}
{{- $add := include "mqedge.sidecar.additions" . | fromYaml -}}
spec:
  template:
    spec:
      initContainers:
        {{- with .Values.sidecar.hookServer.container }}
        - {name: {{ quote . }}, restartPolicy: Always}
        {{- end }}
        {{- toYaml $add.initContainers | nindent 8 }}
      containers:
        - name: {{ quote .Values.sidecar.emqxContainer }}
          env: {{- toYaml $add.env | nindent 12 }}
      volumes: {{- toYaml $add.extraVolumes | nindent 8 }}
{{- end }}

{{- /* A JSON patch that appends. A merge patch would replace the lists of a custom resource. */ -}}
{{- define "mqedge.sidecar.operatorPatch" -}}
{{- $patch := list -}}
{{- range $nodes := eq .Values.sidecar.target "operator" | ternary (list "core") (list "core" "replicant") -}}
  {{- range $field, $items := include "mqedge.sidecar.additions" $ | fromYaml -}}
    {{- range $items -}}
      {{- $patch = append $patch (dict "op" "add" "path" (printf "/spec/%sTemplate/spec/%s/-" $nodes $field) "value" .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $patch -}}
{{- end }}

{{- if .Values.sidecar.enabled }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "mqedge.metadata" (list . "-sidecar") | nindent 2 }}
data:
  sidecar.yaml: | {{- include "mqedge.sidecar.config" . | nindent 4 }}
  {{- $kind := hasPrefix "operator" .Values.sidecar.target | ternary "operator" "workload" }}
  patch: | {{- include (printf "mqedge.sidecar.%sPatch" $kind) . | nindent 4 }}
{{- end }}

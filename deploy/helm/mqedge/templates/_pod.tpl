{{/* What the pods of all roles have in common. Each template takes (list $ ROLE), with edge, agent or sidecar. */}}

{{/* The role's Secrets, by their folder in /secrets. */}}
{{- define "mqedge.secrets" -}}
{{- $ := first . }}{{ $role := last . -}}
{{- $secrets := (get $.Values $role).secrets | default dict | deepCopy -}}
{{- if ne $role "agent" -}}
  {{- $_ := set $secrets "admin" ($.Values.adminSecret | default (print (include "mqedge.name" $) "-admin")) -}}
{{- end -}}
{{- if and (ne $role "sidecar") (include "mqedge.gossip.enabled" $) -}}
  {{- $_ := set $secrets "gossip" (include "mqedge.gossip.secret" $) -}}
{{- end -}}
{{- toYaml $secrets -}}
{{- end }}

{{/*
Files of Secrets belong to root and the pod's fsGroup. Without a known fsGroup, as in EMQX's pods, all users of the container may read them.
*/}}
{{- define "mqedge.volumes" -}}
{{- $ := first . }}{{ $role := last . -}}
{{- $mode := dig "podSpec" "securityContext" "fsGroup" 0 (get $.Values $role) | empty | ternary 0444 0440 -}}
- name: mqedge-config
  configMap:
    name: {{ include "mqedge.name" $ }}{{ include "mqedge.suffix" $role }}
    {{- if eq $role "sidecar" }}
    items: [{key: sidecar.yaml, path: mqedge.yaml}]
    {{- end }}
- name: mqedge-state
  emptyDir: {}
{{- range $folder, $secret := include "mqedge.secrets" . | fromYaml }}
- name: mqedge-secret-{{ $folder }}
  secret: {secretName: {{ quote $secret }}, defaultMode: {{ $mode }}}
{{- end }}
{{- if include "mqedge.mountsToken" . }}
- name: mqedge-api
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
      - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
{{- end }}
{{- end }}

{{/* The sidecar brings its own token, so that it also works in pods with automountServiceAccountToken: false. */}}
{{- define "mqedge.mountsToken" -}}
{{- if and (eq (last .) "sidecar") (include "mqedge.watched" . | fromYaml) }}true{{ end -}}
{{- end }}

{{/*
Only /livez may cause a restart. /readyz also fails while mqedge serves its clients, for example when memory is short.
Volumes are mounted as whole folders, because Kubernetes does not update a subPath.
*/}}
{{- define "mqedge.container" -}}
{{- $ := first . }}{{ $role := last . }}{{ $values := get $.Values $role -}}
{{- $live := dict "path" "/livez" "port" 9901 -}}
{{- if eq $role "agent" -}}
  {{- $live = dict "path" "/livez" "host" "127.0.0.1" "port" $values.adminPort -}}
{{- end -}}
name: mqedge
image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
imagePullPolicy: {{ $.Values.image.pullPolicy }}
args: [run, -c, /etc/mqedge/mqedge.yaml]
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  - {name: STATE_DIRECTORY, value: /var/lib/mqedge}
  {{- if eq $role "sidecar" }}
  - {name: HOOKS_PORT, value: "{{ $values.port }}"}
  {{- end }}
  {{- range $values.env }}
  - {{ toJson . }}
  {{- end }}
startupProbe: {httpGet: {{ toJson $live }}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 180}
livenessProbe: {httpGet: {{ toJson $live }}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 18}
resources: {{ toJson $values.resources }}
securityContext:
  runAsNonRoot: true
  {{- with $values.runAsUser }}
  runAsUser: {{ int . }}
  {{- end }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
volumeMounts:
  - {name: mqedge-config, mountPath: /etc/mqedge, readOnly: true}
  - {name: mqedge-state, mountPath: /var/lib/mqedge}
  {{- range $folder, $_ := include "mqedge.secrets" . | fromYaml }}
  - {name: mqedge-secret-{{ $folder }}, mountPath: /secrets/{{ $folder }}, readOnly: true}
  {{- end }}
  {{- if include "mqedge.mountsToken" . }}
  - {name: mqedge-api, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
  {{- end }}
{{- end }}

{{/* The pod template of edges and agents. It has no label with a version, so that a new chart alone replaces no pod. */}}
{{- define "mqedge.pod" -}}
{{- $ := first . }}{{ $role := last . }}{{ $values := get $.Values $role -}}
{{- $annotations := $values.podAnnotations | default dict | deepCopy -}}
{{- if $.Values.restartOnChange -}}
  {{- $_ := include (printf "mqedge.%s.config" $role) $ | sha256sum | set $annotations "checksum/config" -}}
{{- end -}}
{{- $common := dict "automountServiceAccountToken" false "imagePullSecrets" $.Values.image.pullSecrets "volumes" (include "mqedge.volumes" . | fromYamlArray) -}}
{{- if include "mqedge.watched" . | fromYaml -}}
  {{- $common = dict "automountServiceAccountToken" true "serviceAccountName" (include "mqedge.serviceAccount" .) | mergeOverwrite $common -}}
{{- end -}}
metadata:
  labels: {{ merge (include (printf "mqedge.%s.selector" $role) $ | fromYaml) ($values.podLabels | default dict) | toJson }}
  annotations: {{ toJson $annotations }}
spec:
  {{- mergeOverwrite $common (include (printf "mqedge.%s.spec" $role) $ | fromYaml) ($values.podSpec | default dict) | toYaml | nindent 2 }}
{{- end }}

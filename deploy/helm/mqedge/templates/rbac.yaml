{{- /* The namespaces in which a role watches EndpointSlices, as the keys of a map. Takes (list $ ROLE). */ -}}
{{- define "mqedge.watched" -}}
{{- $ := first . -}}
{{- $namespaces := dict -}}
{{- range (include (printf "mqedge.%s.config" (last .)) $ | fromYaml).upstreams -}}
  {{- with .kubernetes -}}
    {{- $_ := set $namespaces (.namespace | default $.Release.Namespace | toString) true -}}
  {{- end -}}
{{- end -}}
{{- toYaml $namespaces -}}
{{- end }}

{{- /* The service account of a role's pods. Takes (list $ ROLE). */ -}}
{{- define "mqedge.serviceAccount" -}}
{{- $ := first . }}{{ $role := last . -}}
{{- if eq $role "sidecar" -}}
  {{- $.Values.sidecar.serviceAccount | default (include "mqedge.sidecar.runningAccount" $) | default "default" -}}
{{- else -}}
  {{- dig "podSpec" "serviceAccountName" "" (get $.Values $role) | default (print (include "mqedge.name" $) (include "mqedge.suffix" $role)) -}}
{{- end -}}
{{- end }}

{{- /* The service account of a pod that already has the sidecar. With a wrong one, EMQX would lose its hooks in an upgrade. */ -}}
{{- define "mqedge.sidecar.runningAccount" -}}
{{- $account := "" -}}
{{- if and .Release.IsUpgrade (not .Values.sidecar.serviceAccount) -}}
  {{- $configMap := print (include "mqedge.name" .) "-sidecar" -}}
  {{- range $pod := (lookup "v1" "Pod" .Release.Namespace "").items -}}
    {{- range $pod.spec.volumes -}}
      {{- if eq (dig "configMap" "name" "" .) $configMap }}{{ $account = $pod.spec.serviceAccountName | default "" }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $account -}}
{{- end }}

{{- range $role := list "edge" "agent" "sidecar" }}
{{- $values := get $.Values $role }}
{{- if $values.enabled }}
{{- $watched := include "mqedge.watched" (list $ $role) | fromYaml }}
{{- $suffix := include "mqedge.suffix" $role }}
{{- if and $watched (ne $role "sidecar") (not (dig "podSpec" "serviceAccountName" "" $values)) }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "mqedge.metadata" (list $ $suffix) | nindent 2 }}
{{- end }}
{{- range $namespace, $_ := $watched }}
{{- if ne (toString $.Values.discovery) "dns" }}
{{- $metadata := include "mqedge.metadata" (list $ $suffix) | fromYaml }}
{{- if ne $namespace $.Release.Namespace }}
  {{- /* Releases with the same name in several namespaces can watch this one. */}}
  {{- $metadata = dict "name" (print $metadata.name "-" $.Release.Namespace) "namespace" $namespace | mergeOverwrite $metadata }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "mqedge.serviceAccount" (list $ $role) | quote }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

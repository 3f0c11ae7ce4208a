{{/* The beginning of all names. It leaves room for the longest suffix, -sidecar. */}}
{{- define "mqedge.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-mqedge") (contains "mqedge" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 55 | trimSuffix "-" -}}
{{- end }}

{{/* What the names of a role's objects end with. Takes the role. */}}
{{- define "mqedge.suffix" -}}
{{- if ne . "edge" }}-{{ . }}{{ end -}}
{{- end }}

{{/* Name, namespace and labels. Takes (list $ SUFFIX). */}}
{{- define "mqedge.metadata" -}}
{{- $ := first . -}}
name: {{ include "mqedge.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: mqedge
  app.kubernetes.io/instance: {{ $.Release.Name | quote }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | replace "+" "_" | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
{{- end }}

{{- define "mqedge.edge.selector" -}}
{app.kubernetes.io/name: mqedge, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

{{- define "mqedge.agent.selector" -}}
{app.kubernetes.io/name: mqedge-agent, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end }}

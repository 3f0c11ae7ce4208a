{{/*
Fails for mistakes in a configuration that values.schema.json cannot describe: references to upstreams and Secrets that do not exist.
Takes (list $ ROLE CONFIG), and has no output.
*/}}
{{- define "mqedge.check" -}}
{{- $role := index . 1 }}{{ $config := last . -}}
{{- $upstreams := $config.upstreams | default dict -}}
{{- range $name, $listener := $config.listeners -}}
  {{- $path := printf "%s.config.listeners.%s" $role $name -}}
  {{- $_ := required (printf "%s.bind is missing: write it as \"[::]:1883\"" $path) $listener.bind -}}
  {{- $used := dict (print $path ".upstream") $listener.upstream -}}
  {{- range $i, $route := $listener.routes -}}
    {{- $_ := set $used (printf "%s.routes[%d].upstream" $path $i) $route.upstream -}}
  {{- end -}}
  {{- range $key, $value := $used -}}
    {{- if and $value (not (hasKey $upstreams (toString $value))) (not (contains "${" (toString $value))) -}}
      {{- fail (printf "%s: there is no upstream %v: add it, or use one of %s" $key $value (keys $upstreams | sortAlpha | join ", ")) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $mounted := include "mqedge.secrets" (initial .) | fromYaml -}}
{{- range regexFindAll `(_file":"|\$\{file:)/secrets/[^/"$]+/` (toJson $config) -1 -}}
  {{- if not (hasKey $mounted (base .)) -}}
    {{- fail (printf "%s.config names a file in /secrets/%s, where no Secret is mounted: set %[1]s.secrets.%[2]s" $role (base .)) -}}
  {{- end -}}
{{- end -}}
{{- end }}

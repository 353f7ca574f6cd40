{{/*
For each service: the queues it consumes, the volumes it needs, whether it calls external sites and whether it has a
public port. These are not configurable. The queues are defined in shared/messaging/topology.py.
*/}}
{{- define "esrbridge.services" -}}
ingest: {queues: [ingest.events, ingest.outcomes], volumes: [files, archive], outside: true, public: true}
people: {queues: [people.records, people.bundles, people.events], volumes: [], outside: false}
competency: {queues: [competency.records, competency.bundles, competency.events], volumes: [], outside: false}
outbound: {queues: [outbound.events], volumes: [files], outside: true}
confirmations: {queues: [confirmations.records, confirmations.events], volumes: [], outside: false}
console: {queues: [console.outcomes], volumes: [], outside: true, public: true}
{{- end }}

{{/* A service's values, merged over `defaults`. Takes root and name. */}}
{{- define "esrbridge.choices" -}}
{{- mustMergeOverwrite (deepCopy .root.Values.defaults) (index .root.Values.services .name | default dict) | toYaml }}
{{- end }}

{{/* A service's scaling: {day, night, most}, or empty if its replica count is fixed. Takes root and name. */}}
{{- define "esrbridge.scale" -}}
{{- if .root.Values.autoscaling.enabled }}
{{- with index .root.Values.autoscaling.services .name }}
{{- if or (gt (int .day) (int .most)) (gt (int .night) (int .most)) }}
{{- fail (printf "autoscaling.services.%s: 'most' is less than 'day' or 'night'" $.name) }}
{{- end }}
{{- toYaml . }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The host and routing rules of each published service. The public port serves only pages, sender routes and the
console's tokens, whatever is forwarded to it. Takes the `ingress` or `httpRoute` values.
*/}}
{{- define "esrbridge.published" -}}
console:
  host: {{ .host | quote }}
  rules:
    - {port: public, number: 8001, exact: [/, /openapi.json], prefixes: [/trusts, /static, /sign-in, /sign-out, /signed-out, /switch, /accessibility, /manual]}
    {{- if .consoleApi }}
    - {port: http, number: 8000, exact: [], prefixes: [/v1]}
    {{- else if ne .host (.ingestHost | default "") }}
    - {port: public, number: 8001, exact: [], prefixes: [/v1]}
    {{- end }}
{{- with .ingestHost }}
ingest:
  host: {{ . | quote }}
  rules:
    - {port: public, number: 8001, exact: [], prefixes: [/v1/trusts]}
{{- end }}
{{- end }}

{{/* The ports of the URLs in a text, as {ports: [...]}. */}}
{{- define "esrbridge.urlPorts" -}}
{{- $ports := list }}
{{- $usual := dict "http" 80 "https" 443 "ldap" 389 "ldaps" 636 }}
{{- range regexFindAll "\\b(https?|ldaps?)://[^/?#\\s\"\\\\]+" . -1 }}
{{- $ports = append $ports (regexFind ":[0-9]+$" . | trimPrefix ":" | default (get $usual (regexFind "^[a-z]+" .)) | int) }}
{{- end }}
{{- toJson (dict "ports" $ports) }}
{{- end }}

{{/* networkPolicy.sites, plus the ports named in settings in the values: mail, webhooks, LMSs, a proxy. */}}
{{- define "esrbridge.sites" -}}
{{- $named := list }}
{{- range $name, $text := .Values.config.files }}
{{- $settings := fromYaml $text }}
{{- $named = append $named (list $settings.trusts $settings.all_trusts (omit ($settings.console | default dict) "address" "services")) }}
{{- end }}
{{- range .Values.trusts.files }}{{ $named = append $named (fromYaml .) }}{{ end }}
{{- range $name, $is := include "esrbridge.services" . | fromYaml }}
{{- $env := (include "esrbridge.choices" (dict "root" $ "name" $name) | fromYaml).env }}
{{- if $is.outside }}{{ $named = append $named (pick $env "HTTP_PROXY" "HTTPS_PROXY" "http_proxy" "https_proxy") }}{{ end }}
{{- end }}
{{- $text := toJson $named }}
{{- $ports := concat .Values.networkPolicy.sites.ports (include "esrbridge.urlPorts" $text | fromJson).ports }}
{{- range regexFindAll "\"port\":\"?[0-9]+" $text -1 }}{{ $ports = append $ports (regexFind "[0-9]+" .) }}{{ end }}
{{- toJson (dict "ports" (toStrings $ports | uniq) "to" .Values.networkPolicy.sites.to) }}
{{- end }}

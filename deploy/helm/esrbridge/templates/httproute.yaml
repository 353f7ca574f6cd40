{{- with .Values.httpRoute }}
{{- if .enabled }}
{{- $_ := required "httpRoute.host is missing: set it to the host of console.address in bridge.yaml" .host }}
{{- if not .parentRefs }}{{ fail "httpRoute.parentRefs is missing: set it to the Gateway and its HTTPS listener" }}{{ end }}
{{- range $name, $published := include "esrbridge.published" . | fromYaml }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $.Release.Name }}-{{ $name }}
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "ingress") | nindent 4 }}
  {{- with $.Values.httpRoute.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs:
    {{- toYaml $.Values.httpRoute.parentRefs | nindent 4 }}
  hostnames: [{{ quote .host }}]
  rules:
    {{- range .rules }}
    - backendRefs: [{name: {{ $name }}, port: {{ .number }}}]
      matches:
        {{- range .exact }}
        - path: {type: Exact, value: {{ . }}}
        {{- end }}
        {{- range .prefixes }}
        - path: {type: PathPrefix, value: {{ . }}}
        {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- with .Values.ingress }}
{{- if .enabled }}
{{- $_ := required "ingress.host is missing: set it to the host of console.address in bridge.yaml" .host }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $.Release.Name }}
  labels:
    {{- include "esrbridge.labels" (dict "root" $ "name" "ingress") | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - hosts: {{ list .host .ingestHost | compact | uniq | sortAlpha | toJson }}
      {{- with .tlsSecret }}
      secretName: {{ . }}
      {{- end }}
  rules:
    {{- range $name, $published := include "esrbridge.published" . | fromYaml }}
    - host: {{ quote .host }}
      http:
        paths:
          {{- range $rule := .rules }}
          {{- range $type, $paths := dict "Exact" .exact "Prefix" .prefixes }}
          {{- range $paths }}
          - {path: {{ . }}, pathType: {{ $type }}, backend: {service: {name: {{ $name }}, port: {name: {{ $rule.port }}}}}}
          {{- end }}
          {{- end }}
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
